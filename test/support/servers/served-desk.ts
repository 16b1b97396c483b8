import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createStore, event, table } from '../../../src/entries/index.js';
import { fromWire, toWire } from '../../../src/web/protocol/wire-values.js';
import { serve, sessionTables, type ServerHandler } from '../../../src/entries/server.js';
import { authenticate, postRequest } from './served-bank.js';

const projects = table(t.strict({ id: t.string, budget: t.number }), { primaryKey: 'id' });
const members = table(t.strict({ project: t.string, user: t.string }), {
  primaryKey: ['project', 'user'],
  indexes: { byUser: ['user'] },
  references: { project: { fields: ['project'], to: () => projects, onDelete: 'cascade' } },
});
const tickets = table(t.strict({ id: t.number, project: t.string, title: t.string, cost: t.number }), {
  primaryKey: 'id',
  references: { project: { fields: ['project'], to: () => projects, onDelete: 'cascade' } },
});
const notes = table(t.strict({ id: t.number, ticket: t.number, author: t.string, shared: t.boolean }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticket'], to: () => tickets, onDelete: 'cascade' } },
});
export const deskTables = { projects, members, tickets, notes };

const isMember = (user: { id: string }) => ({ $has: { members: { user: user.id } } });

/** `members` has no rule. Only `boss` sees costs. */
export const deskAccess = {
  projects: { read: isMember, hide: ['budget'], past: true },
  tickets: {
    read: (user: { id: string }) => ({ $has: { project: isMember(user) } }),
    hide: (user: { id: string }) => (user.id === 'boss' ? [] : (['cost'] as const)),
    past: true,
  },
  notes: { read: (user: { id: string }) => ({ $or: [{ shared: true }, { author: user.id }] }), past: true },
} as const;

const command = commandOn(deskTables).forUser<{ id: string }>();
const commands = {
  rename: command(t.string, (tx, title) => void tx.tickets.update(1, { title }), { allow: true }),
  nothing: command(t.null, () => {}, { allow: true }),
};

const SECRET = 'a secret of more than thirty-two characters';

export const ticket = (id: number, project = 'a', title = `t${id}`) => ({ id, project, title, cost: 7 });
export const seen = (id: number, project = 'a', title = `t${id}`) => ({ id, project, title });

/** In batch 1, `ada` and `boss` get the project `a` with the tickets 1 and 2, and `bob` gets `b` with ticket 3. */
export function deskStore(options: object = {}, firstTitle = 't1') {
  const events = {
    Noted: event(t.strict({ to: t.string }), { personal: [] }),
    Audited: event(t.strict({ text: t.string }), { personal: [] }),
  };
  const store = createStore({ tables: { ...deskTables, ...sessionTables() }, events, ...options });
  store.transact((tx) => {
    for (const id of ['a', 'b']) tx.projects.insert({ id, budget: 100 });
    for (const user of ['ada', 'boss', 'bob']) tx.members.insert({ project: user === 'bob' ? 'b' : 'a', user });
    for (const row of [ticket(1, 'a', firstTitle), ticket(2), ticket(3, 'b')]) tx.tickets.insert(row);
  });
  return store;
}

export function servedDesk(options: object = {}, store = deskStore()) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const handler = serve(store, { authenticate, commands, access: deskAccess, secret: SECRET, onError, ...options });
  onTestFinished(() => handler.close());
  return { store, handler, errors, as: (user: string) => callerOf(handler, user) };
}

/** Reads JSON of the wire, untyped. */
function parse(text: string): ReturnType<typeof JSON.parse> {
  return fromWire(JSON.parse(text));
}

type KeyOf = (table: string, row: Row) => readonly unknown[];
type Row = Record<string, unknown>;

export function callerOf(handler: ServerHandler, user: string, keyOf: KeyOf = (_, row) => [row['id']]) {
  const authorization = `Bearer ${user}`;
  const post = (path: string, body: unknown) =>
    handler(postRequest(body, { authorization }, `http://desk.test/${path}`));
  const get = (path: string, headers: Record<string, string> = {}) =>
    handler(new Request(`http://desk.test/${path}`, { headers: { authorization, ...headers } }));
  const bodyOf = async (response: Promise<Response>) => parse(await (await response).text());
  return {
    post,
    get,
    /** The answer, or the problem. */
    ask: (query: object, at?: unknown) => bodyOf(post('query', { query, at: toWire(at) })),
    read: (path: string) => bodyOf(get(path)),
    follow: async (path: string) => linesOf(await get(path)),
    /** With `from`, it closes that stream and resumes where it was. */
    async sync(subscriptions: readonly object[], from?: Mirror, more: object = {}) {
      await from?.close();
      return new Mirror(
        await post('sync', { subscriptions, resume: from?.resume, ...more }),
        subscriptions,
        keyOf,
        from,
      );
    },
  };
}

/** Reads a stream of NDJSON. `next` returns undefined at its end. */
function linesOf(response: Response) {
  const reader = response.body!.getReader();
  const decoder = new TextDecoder();
  let text = '';
  async function next() {
    while (!text.includes('\n')) {
      const { done, value } = await reader.read();
      if (done) return undefined;
      text += decoder.decode(value, { stream: true });
    }
    const line = text.slice(0, text.indexOf('\n'));
    text = text.slice(line.length + 1);
    return parse(line);
  }
  return { next, close: () => reader.cancel() };
}

const idOf = (key: unknown) => JSON.stringify(toWire(key));

/** The least that a client of the sync stream does. */
class Mirror {
  rows: Record<string, Map<string, Row>>;
  results: Record<number, unknown> = {};
  resume!: { owner: string; token: string; subscriptions: readonly object[] };
  readonly #lines;

  constructor(
    response: Response,
    public subscriptions: readonly object[],
    readonly keyOf: KeyOf,
    from?: Mirror,
  ) {
    this.#lines = linesOf(response);
    this.rows = structuredClone(from?.rows ?? {});
  }

  /** Applies the next message, and returns it. */
  async next() {
    const message = await this.#lines.next();
    if (message === undefined || message.type === 'error') return message;
    const { type, start, token, put = {}, delete: deleted = {}, results } = message;
    if (type === 'state') this.rows = {};
    this.resume = { owner: start?.owner ?? this.resume.owner, token, subscriptions: this.subscriptions };
    for (const name in put)
      for (const row of put[name]) (this.rows[name] ??= new Map()).set(idOf(this.keyOf(name, row)), row);
    for (const name in deleted) for (const key of deleted[name]) this.rows[name]!.delete(idOf(key));
    Object.assign(this.results, results);
    return message;
  }

  close() {
    return this.#lines.close();
  }
}
