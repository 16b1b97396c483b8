import * as t from 'io-ts';
import type { Observable } from 'rxjs';
import { onTestFinished } from 'vitest';

import { connect, type Synced } from '../../../src/entries/client.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createStore, table } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables } from '../../../src/entries/server.js';

const Ticket = t.strict({ id: t.string, team: t.string, rank: t.number, votes: t.number, note: t.string });
const tickets = table(Ticket, {
  primaryKey: 'id',
  indexes: { byRank: { on: ['rank'], unique: true }, byTeam: ['team'], byNote: ['note'] },
});
const comments = table(t.strict({ id: t.string, ticketId: t.string }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticketId'], to: () => tickets, onDelete: 'cascade' } },
});
export const deskTables = { tickets, comments };
export const query = queryOn(deskTables);
const command = commandOn(deskTables).forUser();

export const deskCommands = {
  vote: command(
    t.string,
    (tx, id) => {
      const { votes } = tx.tickets.update(id, { votes: tx.tickets.getOrThrow(id).votes + 1 });
      if (votes > 100) throw new Rejection('TooManyVotes', 'enough', { votes });
      return votes;
    },
    { allow: true },
  ),
  move: command(
    t.strict({ id: t.string, team: t.string }),
    (tx, { id, team }) => void tx.tickets.update(id, { team }),
    { allow: true },
  ),
  comment: command(t.string, (tx, ticketId, { newId }) => tx.comments.insert({ id: newId(), ticketId }).id, {
    allow: true,
  }),
  numbered: command(t.string, (tx, ticketId) => tx.comments.insert({ id: String(tx.nextId('c')), ticketId }).id, {
    allow: true,
  }),
  byNote: command(
    t.string,
    (tx, id) => void tx.tickets.update(id, { votes: (tx.tickets.get(id)!.note as string | undefined)?.length ?? 99 }),
    { allow: true },
  ),
  byTeamSize: command(
    t.strict({ id: t.string, team: t.string }),
    (tx, { id, team }) => {
      tx.tickets.update(id, { votes: tx.tickets.count('byTeam', { prefix: [team] }) });
    },
    { allow: true },
  ),
};

export const ticket = (rank: number, team = 'red', votes = 0) => ({
  id: `t${rank}`,
  team,
  rank,
  votes,
  note: 'secret',
});

/** Decides what happens to a request. `send` passes it to the server. */
export type Link = (path: string, send: () => Promise<Response>) => Promise<Response>;

/** A server with three tickets. Users see all but those of the team `private`, and `guest` sees no notes. */
export function servedDesk(options: object = {}) {
  const store = createStore({ tables: { ...deskTables, ...sessionTables() } });
  store.transact((tx) => [ticket(1), ticket(2), ticket(3, 'blue')].map((row) => tx.tickets.insert(row)));
  const handler = serve(store, {
    commands: deskCommands,
    authenticate: ({ headers }) =>
      headers.get('x-user') === 'nobody' ? undefined : { user: { id: headers.get('x-user')! } },
    access: {
      tickets: {
        read: () => ({ team: { ne: 'private' } }),
        hide: (user) => (user.id === 'guest' ? ['note'] : []),
        past: true,
      },
      comments: { read: () => true, past: true },
    },
    limits: { requestsPerSecond: Infinity, commandsPerSecond: Infinity },
    ...options,
  });
  onTestFinished(() => handler.close());
  const clientOf = (id = 'ada', more: object = {}, link: Link = (_, send) => send()) => {
    const client = connect({
      url: 'http://desk.test',
      tables: deskTables,
      commands: deskCommands,
      user: { id },
      headers: { 'x-user': id },
      fetch: (url, init) => link(new URL(url).pathname.slice(1), () => handler(new Request(url, init))),
      ...more,
    });
    onTestFinished(() => client.close());
    return client;
  };
  return { store, handler, clientOf };
}

/** Collects what a live query emits. */
export function watch<A>(results: Observable<Synced<A>>) {
  const seen = { all: [] as Synced<A>[], error: undefined as Error | undefined, last: () => seen.all.at(-1)! };
  results.subscribe({ next: (one: Synced<A>) => seen.all.push(one), error: (error: Error) => (seen.error = error) });
  return seen;
}
