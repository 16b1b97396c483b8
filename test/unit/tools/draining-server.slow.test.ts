import express from 'express';
import { expect, it, onTestFinished, vi } from 'vitest';

import { createStore } from '../../../src/entries/index.js';
import { serve } from '../../../src/entries/server.js';
import { DrainingServer } from '../../../src/tools/lifecycle/draining-server.js';
import type { ServerRoutes } from '../../../src/tools/lifecycle/server-types.js';
import { authenticate, servedTables as tables } from '../../support/servers/served-bank.js';

/** Serves as under a supervisor. */
async function start(routes: ServerRoutes) {
  const store = createStore({ tables });
  const app = { store: store as never, handler: serve(store, { authenticate }), routes };
  const server = new DrainingServer(app, undefined, () => {});
  const port = await server.listen('127.0.0.1', 0);
  process.argv.push('--supervised');
  onTestFinished(() => {
    process.argv.pop();
    server.drain();
  });
  const send = (method: string, path = '') => fetch(`http://127.0.0.1:${port}${path}`, { method });
  return {
    send,
    drain() {
      server.drain();
      const onFinish = vi.fn<() => void>();
      void server.finishRoutes().then(onFinish);
      return async function hasFinished() {
        expect((await send('GET')).status).toBe(503); // lets the server's pending events run
        return onFinish.mock.calls.length > 0;
      };
    },
  };
}

it('waits for an Express route that starts during the drain, and answers before it works', async () => {
  const entered = Promise.withResolvers<void>();
  const admitted = Promise.withResolvers<void>();
  const work = Promise.withResolvers<void>();
  const app = express();
  app.use(async (_request, _response, next) => {
    entered.resolve();
    await admitted.promise;
    next();
  });
  app.post('/', async (_request, response) => {
    response.end();
    await work.promise;
  });
  const { send, drain } = await start(app);
  const answer = send('POST');
  await entered.promise;
  const hasFinished = drain();
  admitted.resolve();
  await answer;
  expect(await hasFinished()).toBe(false);
  work.reject(new Error('failed'));
  expect(await hasFinished()).toBe(true);
});

it("marks its refusals and the handler's, but not the 503 of a route", async () => {
  const entered = vi.fn<() => void>();
  const work = Promise.withResolvers<void>();
  const { send, drain } = await start(async (request, response, next) => {
    entered();
    await work.promise;
    if (request.url === '/orders') response.writeHead(503).end();
    else next();
  });
  const running = [send('POST', '/orders'), send('POST', '/query')];
  await expect.poll(() => entered.mock.calls.length).toBe(2);
  drain();
  work.resolve();
  const answers = await Promise.all([...running, send('POST', '/orders')]);
  expect(answers.map(({ status }) => status)).toEqual([503, 503, 503]);
  expect(answers.map(({ headers }) => headers.get('memoir-refused'))).toEqual([null, '1', '1']);
});

it('answers health checks with HEAD and a query string, and keeps idle connections for two minutes', async () => {
  const { send } = await start((_request, response) => response.writeHead(404).end());
  expect((await send('HEAD', '/health?probe=1')).status).toBe(200);
  expect((await send('HEAD', '/health/backup?')).status).toBe(503);
  const answer = await send('GET', '/health/effects?a?b');
  expect([answer.status, answer.headers.get('keep-alive')]).toEqual([200, 'timeout=120']);
  expect((await send('GET', '/healthy?/health')).status).toBe(404);
});

it.each([
  ['POST', false],
  ['GET', true],
])('hands over during an unfinished answer to %s: %s', async (method, handsOver) => {
  const work = Promise.withResolvers<void>();
  const app = express().use((_request, response) => {
    response.write('working');
    void work.promise.then(() => response.end());
  });
  const { send, drain } = await start(app);
  const answer = await send(method);
  const hasFinished = drain();
  expect(await hasFinished()).toBe(handsOver);
  work.resolve();
  await answer.text();
  expect(await hasFinished()).toBe(true);
});

it.each([
  [{ status: 401 }, 401],
  [{ statusCode: 413 }, 413],
  [{ status: 503 }, 500],
  [{}, 500],
])('answers the error %o of a middleware with %i', async (fields, status) => {
  const error = Object.assign(new Error('refused'), fields);
  const { send, drain } = await start(express().use((_request, _response, next) => next(error)));
  expect((await send('POST')).status).toBe(status);
  const hasFinished = drain();
  expect(await hasFinished()).toBe(true);
});
