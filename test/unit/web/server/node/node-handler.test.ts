import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';

import express from 'express';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { nodeHandler } from '../../../../../src/entries/server-node.js';
import type { RequestHead } from '../../../../../src/entries/server.js';
import { listen } from '../../../../support/network/listen.js';
import { jsonOf, postRequest, servedBank, servedStream } from '../../../../support/servers/served-bank.js';

const echo = { id: '1', name: 'echo', input: ['grüß', { $date: 5 }] };

describe('nodeHandler', () => {
  it('is named by the error of a handler that node:http calls directly', async () => {
    const { handler } = servedBank();
    const url = await listen((request, response) => {
      handler(request as never, response).catch((error: unknown) => response.end(String(error)));
    });
    expect(await (await fetch(url)).text()).toContain('createServer(nodeHandler(handler))');
  });

  it('refuses a body without a length as soon as it is too large, and goes on', async () => {
    const url = `${await listen(nodeHandler(servedBank({ limits: { bodyBytes: 1000 } }).handler))}/commands`;
    const { headers } = postRequest('');
    const body = new Blob([' '.repeat(300_000)]).stream();
    expect((await fetch(url, { method: 'POST', headers, body, duplex: 'half' })).status).toBe(413);
    expect(await (await fetch(postRequest(echo, {}, url))).json()).toMatchObject({ value: echo.input });
  });

  it.each([
    ['no parser', (_request: unknown, _response: unknown, next: () => void) => next()],
    ['express.json', express.json()],
    ['express.text', express.text({ type: '*/*' })],
    ['express.raw', express.raw({ type: '*/*' })],
  ])('is mounted in Express behind %s', async (_, parser) => {
    const seen: string[] = [];
    const authenticate = (head: RequestHead, source: express.Request) => {
      seen.push(head.url, head.headers.get('authorization')!, source.baseUrl);
      return { user: { id: 'ada' } };
    };
    const app = express().use(parser);
    app.use('/api', nodeHandler(servedBank({ authenticate, limits: { bodyBytes: 100 } }).handler));
    app.get('/api/other', (_request, response) => void response.send('other'));
    const base = `${await listen(app)}/api`;
    const post = (body: object) => fetch(postRequest(body, {}, `${base}/commands`));
    expect(await (await post(echo)).json()).toMatchObject({ value: echo.input });
    expect(seen).toEqual([`${base}/commands`, 'Bearer ada', '/api']);
    expect((await post({ ...echo, input: 'x'.repeat(100) })).status).toBe(413);
    expect(await (await fetch(`${base}/other`)).text()).toBe('other');
  });

  it('passes only unknown paths of a wrapped handler to the next middleware', async () => {
    const { handler } = servedBank();
    const app = express().use(nodeHandler((request) => handler(request)));
    const base = await listen(app.get('/other', (_request, response) => void response.send('other')));
    const unknown = await fetch(`${base}/tables/typo/history?key=a`, { headers: { authorization: 'Bearer ada' } });
    expect(await unknown.json()).toMatchObject({ status: 404 });
    expect(await (await fetch(`${base}/other`)).text()).toBe('other');
  });

  it('reads the body of express.raw where the global Uint8Array is replaced, as in jsdom', async () => {
    const base = await listen(express().use(express.raw({ type: '*/*' }), nodeHandler(servedBank().handler)));
    vi.stubGlobal('Uint8Array', class extends Uint8Array {});
    onTestFinished(() => void vi.unstubAllGlobals());
    const response = await fetch(postRequest(echo, {}, `${base}/commands`));
    expect(await response.json()).toMatchObject({ value: echo.input });
  });

  it('applies its limits to a body without a length that Express has parsed', async () => {
    const handler = nodeHandler(servedBank({ limits: { bodyBytes: 1000 } }).handler);
    const url = `${await listen(express().use(express.json(), handler))}/commands`;
    const limitOf = async (text: string) => {
      const init = { method: 'POST', headers: postRequest('').headers, body: new Blob([text]).stream() };
      return (await jsonOf(await fetch(url, { ...init, duplex: 'half' }))).limit.name;
    };
    expect(await limitOf(JSON.stringify({ ...echo, input: 'ü'.repeat(500) }))).toBe('bodyBytes');
    expect(await limitOf('['.repeat(40_000) + ']'.repeat(40_000))).toBe('bodyDepth');
  });

  it('reads a stream only as fast as its client, and ends it when the client goes away', async () => {
    const chunk = 'x'.repeat(2 ** 18);
    const state = { chunks: 0, mostWaiting: 0, hasEnded: false };
    let sent: ServerResponse;
    const handler = nodeHandler(
      servedStream(async function* () {
        try {
          for (; ; state.chunks++) {
            state.mostWaiting = Math.max(state.mostWaiting, sent.writableLength);
            yield await Promise.resolve(chunk);
          }
        } finally {
          state.hasEnded = true;
        }
      }),
    );
    const url = await listen((request, response) => handler(request, (sent = response)));
    const request = get(`${url}/stream/a`, { headers: { authorization: 'Bearer ada' } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(response.headers['x-accel-buffering']).toBe('no');
    await expect.poll(() => sent.writableNeedDrain).toBe(true);
    const stalledAt = state.chunks;
    response.resume();
    await expect.poll(() => state.chunks).toBeGreaterThan(stalledAt + 50);
    response.destroy();
    await expect.poll(() => state.hasEnded).toBe(true);
    expect(state.mostWaiting).toBeLessThan(chunk.length);
  });
});
