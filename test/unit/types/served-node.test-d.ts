import * as t from 'io-ts';
import { expectTypeOf, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import type { ClusterNode, Consensus } from '../../../src/entries/fsm.js';
import { table, type NoEvents } from '../../../src/entries/index.js';
import { serve, type DrainableHandler } from '../../../src/entries/server.js';

import { bankCommands, type servedTables } from '../../support/servers/served-bank.js';

const tables = { purses: table(t.strict({ id: t.string, holder: t.string }), { primaryKey: 'id' }) };
const v1 = { tables, commands: { drop: commandOn(tables)(t.string, (tx, id) => void tx.purses.delete(id)) } };
declare const first: ClusterNode<typeof servedTables, typeof bankCommands>;
declare const upgraded: ClusterNode<typeof servedTables, typeof bankCommands, NoEvents, Consensus, typeof v1>;
const authenticate = () => ({ user: { id: 'ada', team: 'a' } });

it('types the options of each release by its tables', () => {
  const handler = serve(upgraded, {
    authenticate,
    commands: bankCommands,
    access: { accounts: { read: ({ team }) => ({ owner: team }) } },
    previous: { commands: v1.commands, access: { purses: { read: ({ team }) => ({ holder: team }) } } },
  });
  expectTypeOf(handler).toEqualTypeOf<DrainableHandler<{ id: string; team: string }, typeof bankCommands>>();
  // @ts-expect-error the previous release lacks the table
  serve(upgraded, { authenticate, previous: { access: { accounts: { read: true } } } });
  // @ts-expect-error the newest release lacks the table
  serve(upgraded, { authenticate, access: { purses: { read: true } } });
  // @ts-expect-error the node has no previous release
  serve(first, { authenticate, previous: {} });
});
