import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { Agent, createServer, get, request as send, type IncomingMessage, type RequestListener } from 'node:http';
import { connect as connectHttp2, constants, createServer as createHttp2Server } from 'node:http2';
import { connect, type AddressInfo } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import express from 'express';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { nodeHandler } from '../../../../../src/entries/server-node.js';
import type { RequestHead } from '../../../../../src/entries/server.js';
import { listen } from '../../../../support/network/listen.js';
import { ADA, CHUNK, servedAnswers, slowLogin } from '../../../../support/servers/served-answers.js';
import { postRequest } from '../../../../support/servers/served-bank.js';

const ONE = { limits: { connectionsPerUser: 1 } };

/** More chunks than the buffers of a socket hold. */
const MANY = 256;

async function responseOf(url: string, options: object = {}): Promise<IncomingMessage> {
  const [response] = (await once(get(url, { headers: ADA, ...options }), 'response')) as [IncomingMessage];
  return response;
}

/** Sends requests on one socket without waiting for their answers, and reads nothing. */
function pipeline(url: string, paths: readonly string[]) {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
  socket.write(paths.map((path) => `GET /${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ada\r\n\r\n`).join(''));
  onTestFinished(() => void socket.destroy());
  return socket;
}

/** A server of node:http2, and a session with it. */
async function http2Of(listener: RequestListener) {
  const server = createHttp2Server(listener as never).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connectHttp2(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  const request = (path: string, method = 'GET') => {
    const headers = { ':path': `/${path}`, ':method': method, 'content-type': 'application/json', ...ADA };
    return session.request(headers).on('error', () => {});
  };
  return { server, session, request };
}

describe('node:http', () => {
  it('holds no chunk that it has written while a stream stays open', async () => {
    const written: WeakRef<object>[] = [];
    function pull(controller: ReadableStreamDefaultController<Uint8Array>): void {
      if (written.length > 0) return;
      const chunk = new Uint8Array(10);
      written.push(new WeakRef(chunk));
      controller.enqueue(chunk);
    }
    const response = await responseOf(await listen(nodeHandler(() => new Response(new ReadableStream({ pull })))));
    await once(response, 'data');
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();
    expect(written[0]!.deref()).toBeUndefined();
    response.destroy();
  });

  it.each(['short', 'long'])('counts a %s answer toward the limits until the client has read it', async (kind) => {
    const { handler, probe, parts } = servedAnswers(ONE);
    const response = await responseOf(`${await listen(nodeHandler(handler))}/${kind}/${MANY}`);
    expect([parts.memory.bytes > CHUNK.length, await probe()]).toEqual([true, 429]);
    await once(response.resume(), 'end');
    await expect.poll(probe).toBe(200);
    expect(parts.memory.bytes).toBe(0);
  });

  it.each(['short', 'long'])('cuts off a client that does not read a %s answer', async (kind) => {
    const { handler, probe, parts, seen } = servedAnswers({ limits: { ...ONE.limits, msWaitingPerConnection: 20 } });
    pipeline(await listen(nodeHandler(handler)), [`${kind}/${MANY}`]);
    await expect.poll(() => seen.requests).toBe(1);
    await expect.poll(probe).toBe(200);
    expect(parts.memory.bytes).toBe(0);
  });

  it('breaks the connection of a long answer whose login ends', async () => {
    const { handler, parts } = servedAnswers();
    const response = await responseOf(`${await listen(nodeHandler(handler))}/long/${MANY}`);
    handler.disconnect('ada');
    expect(parts.memory.bytes).toBe(0);
    await expect(once(response.resume(), 'end')).rejects.toThrow('aborted');
  });

  it('counts an ended stream toward the limits until the client has read the remaining data', async () => {
    const { handler, probe, parts } = servedAnswers(ONE);
    const response = await responseOf(`${await listen(nodeHandler(handler))}/stream/${MANY}`);
    handler.disconnect('ada');
    expect([parts.memory.bytes, await probe()]).toEqual([MANY * CHUNK.length, 429]);
    expect((await response.toArray()).join('').slice(-17)).toBe('x401 LoginExpired');
    await expect.poll(probe).toBe(200);
  });

  it('counts pipelined answers, and frees them when their socket closes', async () => {
    const paths = ['stream/0', ...Array.from({ length: 7 }, () => ['short/1', 'long/1', 'stream/1']).flat()];
    const { handler, probe, parts, seen } = servedAnswers({ limits: { connectionsPerUser: paths.length } });
    const url = await listen(nodeHandler(handler));
    const socket = pipeline(url, paths);
    await expect.poll(() => seen.requests).toBe(paths.length);
    expect([parts.memory.bytes >= 14 * CHUNK.length, await probe()]).toEqual([true, 429]);
    const disconnect = vi.spyOn(parts.users, 'disconnect');
    socket.destroy();
    await expect.poll(() => disconnect.mock.calls.length).toBe(paths.length);
    expect(parts.memory.bytes).toBe(0);
  });

  it('closes while a client retries on a connection that it keeps alive', async () => {
    const { handler } = servedAnswers();
    const server = createServer({ keepAliveTimeout: 600_000 }, nodeHandler(handler)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/stream/0`;
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const stream = await responseOf(url, { agent });
    handler.close();
    const closed = once(server.close(), 'close');
    await once(stream.resume(), 'end');
    expect((await responseOf(url, { agent })).resume().statusCode).toBe(503);
    await closed;
  });

  it.each([
    ['alone', '', (listener: RequestListener) => listener],
    ['in Express', '/api', (listener: RequestListener) => express().use('/api', listener)],
  ])('accepts a target in absolute form %s', async (_, prefix, mount) => {
    const authenticate = vi.fn((_head: RequestHead) => ({ user: { id: 'ada' } }));
    const url = await listen(mount(nodeHandler(servedAnswers({ authenticate }).handler)));
    const path = `${url}${prefix}/short/0?a=1`;
    expect((await responseOf(url, { path })).statusCode).toBe(200);
    expect(authenticate.mock.calls[0]![0].url).toBe(path);
  });

  it('authenticates each stream again in the asynchronous context of its own request', async () => {
    const storage = new AsyncLocalStorage<string>();
    const calls: string[] = [];
    function authenticate({ headers }: RequestHead) {
      calls.push(`${headers.get('x-user')} as ${storage.getStore()}`);
      return { user: { id: storage.getStore() } };
    }
    const { get: open } = servedAnswers({ authenticate, reauthenticateMs: 2 });
    for (const id of ['ada', 'bob']) await storage.run(id, () => open('stream/0', { 'x-user': id }));
    await expect.poll(() => calls.length).toBeGreaterThan(10);
    expect(new Set(calls)).toEqual(new Set(['ada as ada', 'bob as bob']));
  });
});

describe.each([
  ['CANCEL', constants.NGHTTP2_CANCEL],
  ['NO_ERROR', constants.NGHTTP2_NO_ERROR],
])('a request on node:http2 that is reset with %s', (_, code) => {
  it.each(['GET', 'HEAD'])('runs nothing if %s is being authenticated', async (method) => {
    const login = slowLogin();
    const { handler, probe, seen } = servedAnswers({ ...ONE, authenticate: login.authenticate });
    const { server, request } = await http2Of(nodeHandler(handler));
    const stream = request('stream/0', method);
    const [served] = await once(server, 'stream');
    stream.close(code);
    await once(served, 'close');
    login.admit();
    await expect.poll(probe).toBe(200);
    expect([seen.requests, seen.streams]).toEqual([1, 0]);
  });

  it.each(['stream/0', 'stream/4', 'short/4', 'long/4', 'body'])('frees the connection of %s', async (path) => {
    const { handler, probe, parts, seen, errors } = servedAnswers(ONE);
    const { request } = await http2Of(nodeHandler(handler));
    const stream = request(path, path === 'body' ? 'POST' : 'GET');
    await expect.poll(() => seen.requests).toBe(1);
    expect(await probe()).toBe(429);
    stream.close(code);
    await expect.poll(probe).toBe(200);
    expect([parts.memory.bytes, errors]).toEqual([0, []]);
  });
});

describe('node:http2', () => {
  it('resets the stream of an answer that it cuts off with an error', async () => {
    const { handler } = servedAnswers();
    const stream = (await http2Of(nodeHandler(handler))).request('long/4');
    await once(stream, 'response');
    handler.disconnect('ada');
    await expect(once(stream.resume(), 'close')).rejects.toThrow('NGHTTP2_INTERNAL_ERROR');
  });

  it('answers HEAD, and frees its connection', async () => {
    const { handler, probe } = servedAnswers(ONE);
    const [headers] = await once((await http2Of(nodeHandler(handler))).request('long/1', 'HEAD'), 'response');
    expect(headers).toMatchObject({ ':status': 200, 'content-length': String(CHUNK.length) });
    await expect.poll(probe).toBe(200);
  });

  it('closes while a client retries, and lets it read a finished answer', async () => {
    const { handler } = servedAnswers();
    const { server, session, request } = await http2Of(nodeHandler(handler));
    const long = request('long/4');
    await once(long, 'response');
    handler.close();
    // From Node 24 on, `server.close()` returns nothing, and sends GOAWAY itself, so that a later retry would not reach
    // the handler (https://github.com/nodejs/node/pull/57586).
    const toldToLeave = once(session, 'goaway');
    expect((await once(request('stream/0').resume(), 'response'))[0][':status']).toBe(503);
    expect((await toldToLeave)[0]).toBe(constants.NGHTTP2_NO_ERROR);
    const closed = new Promise((resolve) => void server.close(resolve));
    expect((await long.toArray()).join('')).toHaveLength(4 * CHUNK.length);
    await closed;
  });
});

describe('a handler that is wrapped in a function', () => {
  function wrapped(options: object = {}) {
    const served = servedAnswers(options);
    async function wrapper(request: Request, source: unknown) {
      const response = await served.handler(request, source);
      for (const cookie of ['a=1', 'b=2']) response.headers.append('set-cookie', cookie);
      return response;
    }
    return { ...served, listener: nodeHandler(Object.assign(wrapper, served.handler)) };
  }

  it.each([
    ['no parser', []],
    ['express.json', [express.json()]],
  ])('gets the request body with %s in front, and passes other paths to the next middleware', async (_, parsers) => {
    const { listener, seen } = wrapped();
    const app = express().use('/api', ...parsers, listener);
    app.post('/api/other', express.json(), (request, response) => void response.json(request.body));
    const url = `${await listen(app)}/api`;
    const response = await fetch(postRequest({ a: 'ü' }, {}, `${url}/body`));
    expect([response.headers.getSetCookie(), seen.bodies]).toEqual([['a=1', 'b=2'], [{ a: 'ü' }]]);
    expect(await (await fetch(postRequest([1], {}, `${url}/other`))).json()).toEqual([1]);
  });

  it('frees the connection of a client that has gone, and breaks that of a failed answer', async () => {
    const { handler, listener, probe } = wrapped(ONE);
    const url = await listen(listener);
    (await responseOf(`${url}/stream/0`)).destroy();
    await expect.poll(probe).toBe(200);
    const response = await responseOf(`${url}/long/${MANY}`);
    handler.disconnect('ada');
    await expect(once(response.resume(), 'end')).rejects.toThrow('aborted');
  });

  it('refuses a body that is too large, and goes on', async () => {
    const url = `${await listen(wrapped({ limits: { bodyBytes: 1000 } }).listener)}/body`;
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const post = async (body: string) => {
      const headers = { ...ADA, 'content-type': 'application/json', 'transfer-encoding': 'chunked' };
      const [response] = await once(send(url, { method: 'POST', headers, agent }).end(body), 'response');
      return response.resume().statusCode;
    };
    expect([await post(CHUNK.repeat(8)), await post('1')]).toEqual([413, 200]);
  });

  it('answers 500 if the function throws, and 400 for an invalid host', async () => {
    const log = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => log.mockRestore());
    const url = await listen(nodeHandler(() => Promise.reject(new Error('secret'))));
    expect(await (await fetch(url)).json()).toEqual({ title: 'Internal Server Error', status: 500, code: 'Defect' });
    expect(log).toHaveBeenCalledOnce();
    expect((await responseOf(url, { headers: { host: 'not a host' } })).statusCode).toBe(400);
    expect(() => nodeHandler({} as never)).toThrow('must be the result of serve');
  });
});
