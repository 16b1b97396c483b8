import { onTestFinished } from 'vitest';

import { connect } from '../../../src/entries/client.js';
import { createStore, type Tables } from '../../../src/entries/index.js';
import { serve, sessionTables } from '../../../src/entries/server.js';

type Rows = Readonly<Record<string, readonly object[]>>;
type Handler = (request: Request) => Promise<Response>;
type Writers = Readonly<Record<string, { put(row: object): unknown }>>;

/** The server of one release. Unless `access` is among the options, everything is visible. */
export function deploy(tables: Tables, rows: Rows, { migrate = {}, ...options }: Record<string, unknown> = {}) {
  const store = createStore({ tables: { ...tables, ...sessionTables() }, migrate: migrate as never });
  const put = (some: Rows): void => {
    store.transact((tx) => {
      for (const [name, list] of Object.entries(some))
        for (const row of list) (tx as unknown as Writers)[name]!.put(row);
    });
  };
  put(rows);
  const handler = serve(store, {
    authenticate: () => ({ user: { id: 'ada' } }),
    access: Object.fromEntries(Object.keys(tables).map((name) => [name, { read: true, past: true }])),
    ...options,
  });
  onTestFinished(() => handler.close());
  return { handler, put };
}

/** A client, with the requests that it has sent and all the text that it has received. */
export function openTab<S extends Tables, C extends Record<string, object>>(tables: S, first: Handler, commands?: C) {
  let handler = first;
  const traffic = { sent: [] as Record<string, unknown>[], received: '' };
  const decoder = new TextDecoder();
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    traffic.sent.push(JSON.parse(init.body as string) as Record<string, unknown>);
    const response = await handler(new Request(url, init));
    const recorder = new TransformStream<Uint8Array, Uint8Array>({
      transform(bytes, controller) {
        traffic.received += decoder.decode(bytes);
        controller.enqueue(bytes);
      },
    });
    return new Response(response.body!.pipeThrough(recorder), response);
  };
  const client = connect({
    url: 'http://app.test',
    tables,
    commands: (commands ?? {}) as C,
    user: { id: 'ada' },
    fetch,
  });
  onTestFinished(() => client.close());
  const moveTo = (next: Handler): void => {
    handler = next;
    client.reconnect();
  };
  return { client, traffic, moveTo };
}
