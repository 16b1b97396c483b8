import * as t from 'io-ts';
import { expectTypeOf, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createStore } from '../../../src/entries/index.js';
import { serve, sessionTables } from '../../../src/entries/server.js';

const store = createStore({ tables: sessionTables() });

it('checks the recorded fields against the user of an inline authenticate', () => {
  serve(store, {
    record: { user: ['role'], personal: { table: 'staff', key: 'id', fields: { role: '' } } },
    authenticate: ({ url }) => ({ user: { id: 'ada', role: url } }),
  });
  serve(store, {
    authenticate: ({ url }) => ({ user: { id: 'ada', role: url } }),
    record: { user: ['role'], personal: { table: 'staff', key: ({ role }) => role, fields: { role: '' } } },
  });
  serve(store, {
    authenticate: ({ url }) => ({ user: { id: 'ada', role: url } }),
    // @ts-expect-error the user has no such field
    record: { user: ['rank'] },
  });
});

it('gives the function of a key the user of forUser', () => {
  commandOn({}).forUser<{ id: string; no: number }>()(t.strict({ kg: t.number }), () => 0, {
    personal: { table: 'people', key: (_input, user) => expectTypeOf(user.no).toBeNumber(), fields: { kg: 0 } },
  });
});
