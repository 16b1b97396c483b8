import { expectTypeOf, it } from 'vitest';

import type { ClusterNode } from '../../../src/entries/fsm.js';
import { serve, type DrainableHandler } from '../../../src/entries/server.js';

import { bankCommands, type servedTables } from '../../support/servers/served-bank.js';

declare const node: ClusterNode<typeof servedTables, typeof bankCommands>;
const authenticate = () => ({ user: { id: 'ada', team: 'a' } });

it('types the options by the tables of the node', () => {
  const handler = serve(node, {
    authenticate,
    commands: bankCommands,
    access: { accounts: { read: ({ team }) => ({ owner: team }) } },
  });
  expectTypeOf(handler).toEqualTypeOf<DrainableHandler<{ id: string; team: string }, typeof bankCommands>>();
  // @ts-expect-error the node lacks the table
  serve(node, { authenticate, access: { purses: { read: true } } });
});
