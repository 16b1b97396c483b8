import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createStore, table } from '../../../src/entries/index.js';
import {
  serve,
  sessionTables,
  type CommandsResponse,
  type RequestHead,
  type ServerHandler,
} from '../../../src/entries/server.js';
import type { RequestContext } from '../../../src/web/server/request-context.js';
import type { Route } from '../../../src/web/server/route.js';
import { serveRoutes } from '../../../src/web/server/serve.js';

export const bankTables = {
  accounts: table(t.strict({ id: t.string, owner: t.string, balance: t.number }), { primaryKey: 'id' }),
};
export const servedTables = { ...bankTables, ...sessionTables() };
export const command = commandOn(bankTables).forUser<{ id: string }>();

export const bankCommands = {
  open: command(t.string, (tx, id, { user }) => void tx.accounts.insert({ id, owner: user.id, balance: 0 }), {
    allow: true,
  }),
  add: command(
    t.strict({ id: t.string, amount: t.number }),
    (tx, { id, amount }) => {
      const { balance } = tx.accounts.update(id, (row) => ({ ...row, balance: row.balance + amount }));
      if (balance < 0) throw new Rejection('Overdrawn', 'a message for the operator', { missing: -balance });
      return balance;
    },
    { allow: true },
  ),
  echo: command(t.unknown, (_tx, input) => input, { allow: true }),
  ids: command(t.null, (_tx, _input, { id, newId }) => [id, newId(), newId()], { allow: true }),
};

/** The bearer token is the id of the user. */
export function authenticate({ headers }: RequestHead) {
  const id = headers.get('authorization')?.slice('Bearer '.length);
  return id === undefined ? undefined : { user: { id } };
}

export function postRequest(body: unknown, headers: Record<string, string> = {}, url = 'http://bank.test/commands') {
  return new Request(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: 'Bearer ada', ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
}

/** The body of an answer, untyped. */
export const jsonOf = async (response: Response) => JSON.parse(await response.text());

export function poster(handler: ServerHandler) {
  return async (body: unknown, headers?: Record<string, string>) => {
    const response = await handler(postRequest(body, headers));
    return { status: response.status, headers: response.headers, body: await jsonOf(response) };
  };
}

/** A store in memory with its handler. */
export function servedBank(options: object = {}, storeOptions: object = {}) {
  const errors: unknown[] = [];
  const store = createStore({ tables: servedTables, ...storeOptions });
  const handler = serve(store, { commands: bankCommands, authenticate, onError: (e) => errors.push(e), ...options });
  return { store, handler, errors, post: poster(handler) };
}

export const open = (id: string) => ({ name: 'open', input: id });
export const add = (amount: number, id = 'a') => ({ name: 'add', input: { id, amount } });

/** A request with commands of the client `c`, from a sequence on. */
export function queue(from: number, commands: readonly object[], confirmed = 0) {
  return { client: 'c', confirmed, commands: commands.map((one, i) => ({ sequence: from + i, ...one })) };
}

/** The value or the code of each outcome in an answer. */
export function results({ body }: { body: CommandsResponse }) {
  return body.outcomes.map((one) => (one.status === 'accepted' ? one.value : one.code));
}

/** A handler with one route, `GET stream/{name}`, whose body the test provides. */
export function servedStream(body: (context: RequestContext) => AsyncIterable<string>, options: object = {}) {
  const route: Route = {
    method: 'GET',
    path: 'stream/{name}',
    handle: (context) => ({ status: 200, headers: {}, body: body(context), lastChunk: (it) => it.reason ?? it.code }),
    describe: () => ({}),
  };
  return serveRoutes(createStore({ tables: bankTables }), { authenticate, ...options }, () => [route]);
}
