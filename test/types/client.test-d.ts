import { connect, type ConnectOptions } from 'memoir/client';
import type { User } from 'memoir/commands';
import { expectTypeOf, it } from 'vitest';

import { bankTables as tables } from '../support/servers/served-bank.js';

interface Member {
  readonly id: string;
  readonly team: string;
}

declare const member: Member;
declare const options: ConnectOptions<typeof tables, unknown>;

it('takes a user with further properties', () => {
  connect({ url: '/api', tables, user: { id: 'ada', team: 'web' } });
  connect({ url: '/api', tables, user: member });
  connect({ url: '/api', tables, user: { id: 1 } });
  expectTypeOf(options.user).toEqualTypeOf<User>();
  expectTypeOf(options.user.id).toEqualTypeOf<string | number>();
});

it('refuses a user without a valid id', () => {
  // @ts-expect-error the id is missing
  connect({ url: '/api', tables, user: { team: 'web' } });
  // @ts-expect-error an id is a string or a number
  connect({ url: '/api', tables, user: { id: true, team: 'web' } });
});
