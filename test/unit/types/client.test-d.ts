import { connect, type ConnectOptions } from 'memoir/client';
import type { User } from 'memoir/commands';
import type { QueryPage, ResultOf } from 'memoir/query';
import { useHistory } from 'memoir/react';
import { expectTypeOf, it } from 'vitest';

import { bankTables as tables } from '../../support/servers/served-bank.js';
import { deskTables, query } from '../../support/servers/synced-desk.js';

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

it('types pages, histories and undo', async () => {
  const client = connect({ url: '/api', tables: deskTables, user: member });
  const ids = query('tickets', { select: ['id'], limit: 2 });
  expectTypeOf(await client.query(ids, { page: true })).toEqualTypeOf<QueryPage<ResultOf<typeof ids>>>();
  expectTypeOf(await client.query(ids, { at: 1 })).toEqualTypeOf<ResultOf<typeof ids>>();
  client
    .history('tickets', 't1')
    .subscribe(({ value }) => expectTypeOf(value[0]!.after!.votes).toEqualTypeOf<number>());
  expectTypeOf(useHistory(client, 'comments', 'c1').value[0]!.before!.ticketId).toEqualTypeOf<string>();
  // @ts-expect-error the key is a string
  useHistory(client, 'tickets', 1);
  expectTypeOf((await client.undo())?.command).toEqualTypeOf<string | undefined>();
});

it('refuses a user without a valid id', () => {
  // @ts-expect-error the id is missing
  connect({ url: '/api', tables, user: { team: 'web' } });
  // @ts-expect-error an id is a string or a number
  connect({ url: '/api', tables, user: { id: true, team: 'web' } });
});
