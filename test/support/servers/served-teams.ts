import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import { connect } from '../../../src/entries/client.js';
import { commandOn } from '../../../src/entries/commands.js';
import { table, type DurableStore, type NoEvents } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables, type ServeStoresOptions } from '../../../src/entries/server.js';
import type { Stores } from '../../../src/entries/stores.js';

interface Member {
  readonly id: string;
  readonly team: string | undefined;
}

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const commands = {
  add: commandOn(tables)(t.string, (tx, id) => void tx.notes.insert({ id }), { allow: true, canUndo: () => true }),
};

export const teamTables = { ...tables, ...sessionTables() };
export type TeamOptions = Partial<ServeStoresOptions<typeof teamTables, NoEvents, Member>>;
export type Send = (path: string, init: RequestInit) => Promise<Response>;

/** Serves stores until the end of the test. The user is always ada, and the header `team` has her team. */
export function serveTeams(stores: Stores<DurableStore<typeof teamTables>>, options: TeamOptions = {}) {
  const errors: unknown[] = [];
  const handler = serve(stores, {
    authenticate: ({ headers }) => ({ user: { id: 'ada', team: headers.get('team') ?? undefined } }),
    storeOf: (_, user) => user.team,
    createStore: true,
    commands,
    access: { notes: { read: true, past: true } },
    onError: (error) => errors.push(error),
    ...options,
  });
  onTestFinished(() => handler.close());
  const sendTo =
    (base: string): Send =>
    (path, init) =>
      handler(new Request(base + path, init));
  return { handler, errors, sendTo, send: sendTo('http://localhost') };
}

/** The requests of a member of a team. */
export function member(send: Send, team: string, extra: Readonly<Record<string, string>> = {}) {
  const headers = { team, 'content-type': 'application/json', ...extra };
  const post = (path: string, body: object) => send(path, { method: 'POST', headers, body: JSON.stringify(body) });
  return {
    post,
    add: (id: string) => post('/commands', { id: id.slice(0, 20), name: 'add', input: id }),
    changes: () => send('/changes', { headers }),
    async notes() {
      const response = await post('/query', { query: { from: 'notes' } });
      return ((await response.json()) as { result: { id: string }[] }).result.map(({ id }) => id);
    },
  };
}

/** A client that shows all notes. */
export function teamClient(send: Send, store: string | undefined, teamOf = () => store!, more: object = {}) {
  const headers = () => ({ team: teamOf() });
  const client = connect({ url: '/', fetch: send, store, tables, commands, user: { id: 'ada' }, headers, ...more });
  const shown = { ids: [] as string[] };
  client.live(queryOn(tables)('notes')).subscribe(({ value }) => (shown.ids = value.map(({ id }) => id)));
  onTestFinished(() => client.close());
  return { client, shown };
}
