import { onTestFinished } from 'vitest';

import { createStore } from '../../../src/entries/index.js';
import { JSON_HEADERS, jsonReply, type Reply } from '../../../src/web/server/http/exchange.js';
import { outputReply } from '../../../src/web/server/http/output-reply.js';
import type { RequestContext } from '../../../src/web/server/request-context.js';
import { Output } from '../../../src/web/server/resources/output.js';
import type { Route, ServerParts } from '../../../src/web/server/route.js';
import { serveRoutes } from '../../../src/web/server/serve.js';
import { authenticate, bankTables } from './served-bank.js';

export const CHUNK = 'x'.repeat(2 ** 17);

export const ADA = { authorization: 'Bearer ada' };

export const getRequest = (path: string, headers: Record<string, string> = {}, init: RequestInit = {}) =>
  new Request(`http://answers.test/${path}`, { headers: { ...ADA, ...headers }, ...init });

/**
 * A handler with a route for each kind of answer. `short/{n}` is a text and `long/{n}` an output of n chunks.
 * `stream/{n}` sends n chunks as one, and then waits. `POST body` reads a body, and `GET own` calls `own`.
 */
export function servedAnswers(options: object = {}, own?: Route['handle']) {
  const errors: unknown[] = [];
  const seen = { requests: 0, streams: 0, outputs: [] as Output[], bodies: [] as unknown[] };
  const countOf = ({ params }: RequestContext) => Number(params['n']);

  function long(context: RequestContext): Reply {
    const output = new Output(context.charge());
    seen.outputs.push(output);
    for (let i = 0; i < countOf(context); i++) output.write(CHUNK);
    return outputReply(output);
  }

  async function* stream(context: RequestContext) {
    seen.streams++;
    if (countOf(context) > 0) yield CHUNK.repeat(countOf(context));
    await new Promise(() => {});
  }

  const route = (method: Route['method'], path: string, handle: Route['handle']): Route => ({
    method,
    path,
    handle: (context) => (seen.requests++, handle(context)),
    describe: () => ({}),
  });
  const lastChunk: Reply['lastChunk'] = ({ status, reason, code }) => `${status} ${reason ?? code}`;
  const routes = [
    route('GET', 'short/{n}', (context) => ({
      status: 200,
      headers: JSON_HEADERS,
      body: CHUNK.repeat(countOf(context)),
    })),
    route('GET', 'long/{n}', long),
    route('GET', 'stream/{n}', (context) => ({ status: 200, headers: {}, body: stream(context), lastChunk })),
    route('POST', 'body', async (context) => jsonReply(seen.bodies.push(await context.json()))),
  ];
  if (own !== undefined) routes.push(route('GET', 'own', own));

  let parts!: ServerParts;
  const given = { authenticate, onError: (error: unknown) => errors.push(error), ...options };
  const handler = serveRoutes(createStore({ tables: bankTables }), given, (_, all) => ((parts = all), routes));
  onTestFinished(() => handler.close());
  return {
    handler,
    errors,
    seen,
    parts,
    get: (path: string, headers?: Record<string, string>, init?: RequestInit) =>
      handler(getRequest(path, headers, init)),
    /** The status that another request of `ada` gets. */
    probe: async () => (await handler(getRequest('short/0'))).status,
  };
}

/** A request whose body the test sends piece by piece. */
export function slowPost(path: string, init: RequestInit = {}) {
  let controller!: ReadableStreamDefaultController<Uint8Array>;
  const body = new ReadableStream<Uint8Array>({ start: (given) => void (controller = given) });
  const headers = { 'content-type': 'application/json' };
  return {
    request: getRequest(path, headers, { method: 'POST', body, duplex: 'half', ...init }),
    send: (text: string) => controller.enqueue(new TextEncoder().encode(text)),
    end: () => controller.close(),
  };
}

/** An `authenticate` for `ada` that returns when the test calls `admit`. */
export function slowLogin() {
  const waiting: (() => void)[] = [];
  let isOpen = false;
  return {
    waiting,
    async authenticate() {
      if (!isOpen) await new Promise<void>((resolve) => void waiting.push(resolve));
      return { user: { id: 'ada' } };
    },
    admit() {
      isOpen = true;
      for (const resume of waiting) resume();
    },
  };
}
