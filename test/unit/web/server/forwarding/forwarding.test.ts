import type { IncomingHttpHeaders, RequestListener } from 'node:http';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore } from '../../../../../src/entries/index.js';
import { nodeHandler } from '../../../../../src/entries/server-node.js';
import { serve, type RequestHead } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { listen } from '../../../../support/network/listen.js';
import {
  authenticate,
  bankCommands,
  open,
  postRequest,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';

const secret = 's'.repeat(32);
const COMMAND = { id: '1', ...open('a') };
const USER_URL = 'https://bank.test/api/commands?token=a%26b';
const FROM_PAGE = {
  host: 'bank.test',
  origin: 'https://bank.test',
  'sec-fetch-site': 'same-origin',
  cookie: 'a=1; b=2',
};

/** A handler that cannot write, and forwards to the URL. */
async function readerOf(url: string, options: object = {}) {
  const medium = new BlockMedium();
  const openShared = async () => {
    const log = sharedLog(() => Promise.resolve(medium.open({ random: () => 1, delayMs: 0 })), { name: 'test' });
    const store = await openStore({ tables: servedTables, log, retain: 'all' });
    onTestFinished(() => store.close());
    return store;
  };
  await openShared();
  const errors: Error[] = [];
  const onError = (error: unknown) => errors.push(error as Error);
  const given = { commands: bankCommands, authenticate, prefix: '/api', forward: () => url, onError, ...options };
  const handler = serve(await openShared(), given);
  const send = (to = USER_URL, headers = {}) => handler(postRequest(COMMAND, headers, to));
  return { handler, errors, send };
}

/** A writer that records what it receives, and what its `authenticate` sees. */
async function startWriter(options: object = {}, isWrapped = false) {
  const seen: RequestHead[] = [];
  const received: IncomingHttpHeaders[] = [];
  const recording = (head: RequestHead) => {
    seen.push(head);
    return authenticate(head);
  };
  const { handler } = servedBank({ authenticate: recording, ...options });
  const listener = nodeHandler(isWrapped ? (request) => handler(request) : handler);
  const url = await listen((request, response) => {
    received.push(request.headers);
    listener(request, response);
  });
  return { handler, url, seen, received };
}

describe("the writer's authenticate", () => {
  it.each([false, true])('sees the URL and the headers of the user, with a wrapper: %s', async (isWrapped) => {
    const writer = await startWriter({ secret }, isWrapped);
    const { send } = await readerOf(writer.url, { secret });
    expect((await send(USER_URL, FROM_PAGE)).status).toBe(200);
    const [head] = writer.seen as [RequestHead];
    expect([head.method, head.url, head instanceof Request]).toEqual(['POST', USER_URL, isWrapped]);
    expect(Object.fromEntries(head.headers)).toMatchObject(FROM_PAGE);
    expect([...head.headers.keys()].filter((name) => /original|sec-fetch-mode/.test(name))).toEqual([]);
    expect(writer.received[0]!.host).toBe(new URL(writer.url).host);
  });

  it.each([
    [undefined, undefined],
    [secret, undefined],
    [undefined, secret],
    [secret, 't'.repeat(32)],
  ])("sees the user's URL scheme but its own host, with the secrets %s and %s", async (ofReader, ofWriter) => {
    const writer = await startWriter({ secret: ofWriter });
    const { send } = await readerOf(writer.url, { secret: ofReader });
    for (const url of [USER_URL, 'http://bank.test/api/commands']) expect((await send(url)).status).toBe(200);
    expect(writer.seen.map(({ url }) => url)).toEqual([
      `${writer.url.replace('http:', 'https:')}/commands?token=a%26b`,
      `${writer.url}/commands`,
    ]);
  });

  it('sees no host, path or plain HTTP that a client claims', async () => {
    const writer = await startWriter({ secret });
    const { send } = await readerOf(writer.url, { secret });
    await send();
    const signed = writer.received[0]!['memoir-original-head'] as string;
    for (const forged of [signed.replace('bank.test', 'admin.test'), signed.split(' ')[1]!, '% %', '']) {
      const headers = { 'memoir-original-head': forged, 'memoir-original-scheme': 'http' };
      await send(USER_URL, headers);
      await writer.handler(postRequest(COMMAND, headers, 'https://bank.test/commands'));
      expect(writer.seen.slice(-2).map(({ url }) => url)).toEqual([USER_URL, 'https://bank.test/commands']);
    }
    expect(writer.seen).toHaveLength(9);
  });
});

describe('a failure to forward', () => {
  const answering =
    (status: number, headers = {}, body = '<html></html>'): RequestListener =>
    (_, response) =>
      response.writeHead(status, headers).end(body);
  const withJson = (status: number, json: unknown, type = 'application/json') =>
    listen(answering(status, { 'content-type': type }, JSON.stringify(json)));
  const withProblem = (members: object) =>
    withJson(404, { title: 'Not Found', status: 404, ...members }, 'application/problem+json');
  const causesOf = (error: unknown): string =>
    error instanceof Error ? `${error.message}: ${causesOf(error.cause)}` : '';

  it.each<[string, () => Promise<string>, RegExp]>([
    ['breaks connections', () => listen((request) => request.socket.destroy()), /fetch failed/],
    ['redirects', () => listen(answering(308, { location: '/elsewhere' })), /answer 308 is not/],
    ['answers with a page', () => listen(answering(200)), /answer 200 is not from a handler/],
    ['has no handler', () => listen(answering(404)), /answer 404 is not from a handler/],
    ['is a proxy without a writer', () => listen(answering(502)), /answer 502 is not from a handler/],
    ['is a TLS port of nginx', () => listen(answering(400)), /answer 400 is not from a handler/],
    ['is an unknown route of a framework', () => withJson(404, { message: 'not found' }), /answer 404 is not/],
    ['is a gateway with JSON', () => withJson(502, { message: 'Bad Gateway' }), /answer 502 is not/],
    ['accepts everything', () => withJson(200, { status: 'accepted' }), /answer 200 is not/],
    ['answers null', () => withJson(200, null), /answer 200 is not/],
    ['has problems without a code', () => withProblem({}), /answer 404 is not/],
    ['has problems with a type', () => withProblem({ code: 'E1', type: '/missing' }), /answer 404 is not/],
    ['has a wrong path', async () => `${(await startWriter()).url}/wrong`, /no such path/],
    ['does not write', async () => `${await listen(nodeHandler((await readerOf('')).handler))}/api`, /NotWriter/],
  ])('is answered with 503, and reported once with its cause, if the URL %s', async (_, start, cause) => {
    const url = await start();
    const { send, errors } = await readerOf(url);
    for (let i = 0; i < 3; i++) expect((await send()).status).toBe(503);
    expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining(`${url}/commands: `)]);
    expect(causesOf(errors[0]!.cause)).toMatch(cause);
  });

  it('is reported if the writer does not answer within ten seconds', async () => {
    let arrived = () => {};
    const hanging = new Promise<void>((resolve) => (arrived = resolve));
    const { send, errors } = await readerOf(await listen(() => arrived()));
    const timers = vi.spyOn(globalThis, 'setTimeout');
    onTestFinished(() => timers.mockRestore());
    const answer = send();
    await hanging;
    for (const [fire, ms] of timers.mock.calls) if (ms === 10_000) fire();
    expect((await answer).status).toBe(503);
    expect(errors.map(({ cause }) => String(cause))).toEqual([expect.stringContaining('no answer within')]);
  });

  it('is reported again after half a minute', async () => {
    const { send, errors } = await readerOf(await listen(answering(502)));
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    for (const ms of [29_000, 1000, 0]) {
      await send();
      vi.advanceTimersByTime(ms);
    }
    expect(errors).toHaveLength(2);
  });

  it.each([
    [401, 1],
    [403, 1],
    [413, 0],
    [429, 0],
  ])('lets a %i from middleware reach the client, with %i reports', async (status, reports) => {
    const { send, errors } = await readerOf(await listen(answering(status, { 'retry-after': '7' }, 'no')));
    const answer = await send();
    expect([answer.status, answer.headers.get('retry-after'), await answer.text()]).toEqual([status, '7', 'no']);
    expect(errors).toHaveLength(reports);
  });

  it.each([
    [200, {}, { commands: [COMMAND] }],
    [401, { authenticate: () => undefined }, COMMAND],
    [422, {}, { ...COMMAND, input: null }],
  ])('is not reported if the writer itself answers %i', async (status, options, body) => {
    const { handler, errors } = await readerOf((await startWriter(options)).url);
    expect([(await handler(postRequest(body, {}, USER_URL))).status, errors]).toEqual([status, []]);
  });

  it('is not reported for a refusal by a proxy, or for a client that disconnects', async () => {
    const refused = await readerOf(await listen(answering(413)));
    expect((await refused.send()).status).toBe(413);
    const gone = new AbortController();
    const left = await readerOf(await listen(() => gone.abort()));
    const request = new Request(postRequest(COMMAND, {}, USER_URL), { signal: gone.signal });
    await left.handler(request);
    expect([request.signal.aborted, refused.errors, left.errors]).toEqual([true, [], []]);
  });
});
