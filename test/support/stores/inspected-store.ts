import { request, type RequestOptions } from 'node:http';

import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import {
  inspector,
  serveInspector,
  type InspectorHandler,
  type InspectorOptions,
  type SqlRunner,
} from 'memoir/inspector';
import { onTestFinished } from 'vitest';

import { parseSchema } from '../../../cli/src/data/schema.js';
import { sqlRunner } from '../../../cli/src/sql/runner.js';
import type { Answers } from '../../../src/tools/inspector/answers.js';

const Task = t.strict({
  id: t.string,
  title: t.string,
  priority: t.Int,
  done: t.boolean,
  note: t.union([t.string, t.undefined]),
});

export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byPriority: ['priority'] } }),
  stock: table(t.strict({ shop: t.string, part: t.Int, count: t.Int }), { primaryKey: ['shop', 'part'] }),
};

export const HOSTILE = '<img src=x onerror="document.title = 1">';

/** Batch 1 inserts `count` tasks and a row with a compound key, batch 2 does t0001, and batch 3 deletes t0002. */
export function createInspectedStore(count = 250) {
  let now = Date.UTC(2026, 2, 1, 9);
  const store = createStore({ tables, events: { Done: t.strict({ task: t.string }) }, clock: () => (now += 60_000) });
  store.transact(
    (tx) => {
      for (let i = 0; i < count; i++) {
        const id = `t${String(i).padStart(4, '0')}`;
        const title = i === 3 ? HOSTILE : i === 4 ? 'gpj.\u202etxt' : `Task ${i}`;
        tx.tasks.insert({
          id,
          title,
          priority: (i * 7) % 100,
          done: false,
          note: i === 5 ? 'n'.repeat(5000) : undefined,
        });
      }
      tx.stock.insert({ shop: 'paris', part: 17, count: 2 });
    },
    { meta: { actor: 'ada' } },
  );
  store.transact((tx) => tx.tasks.update('t0001', { done: true }), { meta: { actor: 'bob' } });
  store.transact((tx) => tx.tasks.delete('t0002'), { meta: { actor: 'ada' } });
  return store;
}

/** The SQL of `memoir studio`, for the result of `describeSchema`. */
export function sqlOn(schema: string): SqlRunner {
  return sqlRunner(parseSchema(schema).tables);
}

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

/** Sends a request to a server of this test. Unlike `fetch`, it sends any path, method and `Host`. */
export async function send(
  port: string,
  path: string,
  options: Pick<RequestOptions, 'method' | 'headers' | 'agent'> = {},
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, ...options }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => (text += part));
      response.on('end', () => resolve({ status: response.statusCode!, headers: response.headers, text }));
    });
    sent.on('error', reject).end();
  });
}

/** Serves a handler until the test ends. `get` asks as the page does. */
export async function serve(handler: InspectorHandler) {
  const server = await serveInspector(handler);
  onTestFinished(() => server.close());
  const { port, searchParams } = new URL(server.url);
  const cookie = `memoir-inspector-${port}=${searchParams.get('token')}`;
  const ask = async (path: string, method = 'GET', headers: Readonly<Record<string, string>> = {}) =>
    send(port, path, { method, headers: { cookie, ...headers } });
  const get = async <N extends keyof Answers>(
    name: N,
    values: Readonly<Record<string, string | number>> = {},
  ): Promise<Answers[N]> => {
    const search = new URLSearchParams(
      Object.entries(values).map(([key, value]): [string, string] => [key, String(value)]),
    );
    const { status, text } = await ask(`/${name}?${search.toString()}`);
    if (status !== 200) throw new Error(`${status} ${text}`);
    return JSON.parse(text) as Answers[N];
  };
  /** Searches to the end: a request has a time limit, which a busy machine can reach. */
  const find = async (values: Readonly<Record<string, string | number>>): Promise<Answers['find']> => {
    const { next, ...answer } = await get('find', values);
    return next === undefined ? answer : { ...answer, ...(await find({ ...values, from: next })) };
  };
  return { url: server.url, port, cookie, ask, get, find };
}

export async function serveStore(options: InspectorOptions<typeof tables> = {}, count?: number) {
  const store = createInspectedStore(count);
  return { store, ...(await serve(inspector(store, options))) };
}
