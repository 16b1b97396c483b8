import type { ReadableStore } from '../../../src/entries/index.js';
import { serve, sessionTables, type RequestHead, type ServerHandler } from '../../../src/entries/server.js';
import { commands, tables } from './board.js';

export const serverTables = { ...tables, ...sessionTables() };

const isInTeam = (user: { id: string }) => ({ $has: { team: { $has: { members: { user: user.id } } } } });

/** Users see the tickets of their teams, and `bob` sees no costs. The cookie `user` is the login. */
export function serveBoard(store: object, options: object = {}): ServerHandler {
  return serve(store as ReadableStore<typeof serverTables>, {
    commands,
    authenticate({ headers }: RequestHead) {
      const id = /\buser=(\w+)/.exec(headers.get('cookie') ?? '')?.[1];
      return id === undefined ? undefined : { user: { id } };
    },
    access: {
      tickets: { read: isInTeam, hide: (user) => (user.id === 'bob' ? ['cost'] : []) },
      comments: { read: (user) => ({ $has: { ticket: isInTeam(user) } }) },
      journals: { read: (user) => ({ user: user.id }) },
    },
    secret: 'the same in all processes of the tests',
    // A busy machine can stop a process in the middle of a query.
    limits: { msPerQuery: Infinity },
    ...options,
  });
}
