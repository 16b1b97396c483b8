import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { NDJSON, streamReply } from '../../../../../src/web/server/reads/stream-formats.js';
import { CHUNK, servedAnswers, slowLogin, slowPost } from '../../../../support/servers/served-answers.js';
import { jsonOf, postRequest, servedBank } from '../../../../support/servers/served-bank.js';
import { servedDesk } from '../../../../support/servers/served-desk.js';

const ONE = { limits: { connectionsPerUser: 1 } };
const MINUTE = 60_000;

type Served = ReturnType<typeof servedAnswers>;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }));
afterEach(() => void vi.useRealTimers());

describe('a long answer', () => {
  it('counts as memory and as a connection until it is read', async () => {
    const { get, probe, parts } = servedAnswers(ONE);
    const response = await get('long/3');
    expect(response.headers.get('content-length')).toBe(String(3 * CHUNK.length));
    const reader = response.body!.getReader();
    for (const left of [3, 2, 1]) {
      await reader.read();
      expect([parts.memory.bytes, await probe()]).toEqual([left * CHUNK.length, 429]);
    }
    expect((await reader.read()).done).toBe(true);
    expect([parts.memory.bytes, await probe(), vi.getTimerCount()]).toEqual([0, 200, 0]);
  });

  it.each([
    ['its login expires', () => vi.advanceTimersByTimeAsync(1000), 'expired'],
    ['its user is disconnected', ({ handler }: Served) => handler.disconnect('ada'), 'ended the login'],
    ['another user needs its memory', ({ parts }: Served) => takeMemory(parts, 2 * CHUNK.length), 'memoryPerProcess'],
  ])('fails, and is freed at once, when %s', async (_, act, message) => {
    const limits = { connectionsPerUser: 1, memoryPerProcess: 5 * CHUNK.length, memoryPerUser: Infinity };
    const authenticate = () => ({ user: { id: 'ada' }, expires: Date.now() + 1000 });
    const served = servedAnswers({ limits, authenticate });
    const reader = (await served.get('long/4')).body!.getReader();
    await reader.read();
    await Promise.resolve(act(served));
    expect([served.seen.outputs[0]!.chunks, served.parts.memory.bytes, await served.probe()]).toEqual([[], 0, 200]);
    await expect(reader.read()).rejects.toThrow(message);
  });

  function takeMemory({ memory }: Served['parts'], bytes: number) {
    using charge = memory.charge().share({ userId: 'bob', abort() {} });
    charge.add(bytes);
  }

  it('can still be read after the handler has closed', async () => {
    const { handler, get, parts } = servedAnswers();
    const response = await get('long/3');
    handler.close();
    expect([(await response.text()).length, parts.memory.bytes]).toEqual([3 * CHUNK.length, 0]);
  });

  it('is cut off when its client stops reading, but not while it reads slowly', async () => {
    const { get, probe, parts } = servedAnswers(ONE);
    const reader = (await get('long/9')).body!.getReader();
    for (let i = 0; i < 3; i++) {
      await vi.advanceTimersByTimeAsync(MINUTE - 1);
      await reader.read();
    }
    await vi.advanceTimersByTimeAsync(MINUTE);
    await expect(reader.read()).rejects.toThrow('msWaitingPerConnection');
    expect([parts.memory.bytes, await probe()]).toEqual([0, 200]);
  });

  it('is freed if its client never begins to read', async () => {
    const { get, probe, parts } = servedAnswers(ONE);
    await get('long/2');
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect([parts.memory.bytes, await probe()]).toEqual([0, 200]);
  });

  it('is freed when it is cancelled or its request is aborted', async () => {
    const { get, probe, parts, errors } = servedAnswers(ONE);
    await (await get('long/2')).body!.cancel();
    const controller = new AbortController();
    const response = await get('long/2', {}, { signal: controller.signal });
    controller.abort();
    expect([parts.memory.bytes, await probe(), errors]).toEqual([0, 200, []]);
    await expect(response.text()).rejects.toThrow('aborted');
  });
});

describe('a short answer', () => {
  it('releases its memory and connection as soon as the handler returns it', async () => {
    const { get, probe, parts } = servedAnswers(ONE);
    await get('short/1');
    expect([parts.memory.bytes, await probe(), vi.getTimerCount()]).toEqual([0, 200, 0]);
  });
});

describe('a stream that is not read', () => {
  it('stays open, and after it ends counts toward the limits until its connection times out', async () => {
    const { handler, get, probe, parts } = servedAnswers({ ...ONE, reconnectMs: Infinity });
    const reader = (await get('stream/1')).body!.getReader();
    await reader.read();
    await vi.advanceTimersByTimeAsync(10 * MINUTE);
    handler.disconnect('ada');
    expect([parts.memory.bytes, await probe()]).toEqual([CHUNK.length, 429]);
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect([parts.memory.bytes, await probe()]).toEqual([0, 200]);
    await expect(reader.read()).rejects.toThrow('msWaitingPerConnection');
  });

  it('is cut off at its end if its unsent data exceed the memory of its user', async () => {
    const { handler, get, parts } = servedAnswers({ limits: { memoryPerUser: CHUNK.length } });
    const reader = (await get('stream/2')).body!.getReader();
    await reader.read();
    handler.disconnect('ada');
    expect(parts.memory.bytes).toBe(0);
    await expect(reader.read()).rejects.toThrow('memoryPerUser');
  });
});

describe('a stream of messages', () => {
  it.each([
    ['{}\n', /^\{\}\n\{"type":"error".*\n$/],
    ['{"half', /^\{"half$/],
    [new TextEncoder().encode('{}\n'), /"error"/],
  ])('ends with an error message only at the start of a line, after %j', async (chunk, expected) => {
    async function* failing() {
      yield chunk;
      await Promise.reject(new Error('broken'));
    }
    const { get } = servedAnswers({}, () => streamReply(NDJSON, failing()));
    expect(await (await get('own')).text()).toMatch(expected);
  });
});

describe('a body', () => {
  it('counts as memory while it arrives, and has a time limit', async () => {
    const { handler, probe, parts } = servedAnswers(ONE);
    const { request, send } = slowPost('body');
    const answer = handler(request);
    for (const count of [1, 2, 3]) {
      send(CHUNK);
      await vi.advanceTimersByTimeAsync(MINUTE / 4);
      expect(parts.memory.bytes).toBe(count * CHUNK.length);
    }
    await vi.advanceTimersByTimeAsync(MINUTE / 4);
    expect(await jsonOf(await answer)).toMatchObject({ status: 408, limit: { name: 'msPerBody' } });
    expect([parts.memory.bytes, await probe()]).toEqual([0, 200]);
  });

  it('is refused with 429 while other request bodies of its user exhaust memoryPerUser', async () => {
    const { handler } = servedAnswers({ limits: { memoryPerUser: 1.5 * CHUNK.length } });
    const posts = [slowPost('body'), slowPost('body')];
    const answers = posts.map(({ request, send }) => (send(CHUNK), handler(request)));
    expect(await jsonOf(await answers[1]!)).toMatchObject({ status: 429, limit: { name: 'memoryPerUser' } });
  });

  it('counts with the size that it has when it is parsed', async () => {
    const { handler, parts } = servedAnswers({ limits: { memoryPerUser: 500_000 } });
    const post = (body: unknown) => handler(postRequest(body, {}, 'http://answers.test/body'));
    expect((await post(['x'.repeat(60_000)])).status).toBe(200);
    const objects = Array.from({ length: 20_000 }, () => ({}));
    expect(await jsonOf(await post(objects))).toMatchObject({ status: 413, limit: { name: 'memoryPerUser' } });
    expect(parts.memory.bytes).toBe(0);
  });

  it('is parsed in the scheduler queue of its user only if it is large', async () => {
    const { handler, parts } = servedAnswers();
    const run = vi.spyOn(parts.scheduler, 'run');
    for (const length of [16_000, 17_000]) await handler(postRequest(['x'.repeat(length)], {}, 'http://a.test/body'));
    expect(run.mock.calls.map(([user]) => user)).toEqual(['ada']);
  });
});

describe('a cancelled request', () => {
  it.each(['stream/0', 'long/2'])('for %s takes no connection if it was being authenticated', async (path) => {
    const login = slowLogin();
    const { get, probe, seen, errors } = servedAnswers({ ...ONE, authenticate: login.authenticate });
    const controller = new AbortController();
    const answer = get(path, {}, { signal: controller.signal });
    controller.abort();
    login.admit();
    await answer;
    expect([seen.requests, await probe(), errors]).toEqual([0, 200, []]);
  });

  it('frees its connection while its body is missing', async () => {
    const { handler, probe, errors } = servedAnswers(ONE);
    const controller = new AbortController();
    const answer = handler(slowPost('body', { signal: controller.signal }).request);
    expect(await probe()).toBe(429);
    controller.abort();
    await answer;
    expect([await probe(), errors]).toEqual([200, []]);
  });
});

describe('HEAD', () => {
  it.each(['short/1', 'long/2', 'stream/1', 'none'])(
    'has the headers of GET for %s, and holds nothing',
    async (path) => {
      const { get, probe, parts, seen } = servedAnswers(ONE);
      const head = await get(path, {}, { method: 'HEAD' });
      expect([head.body, seen.streams, parts.memory.bytes, await probe()]).toEqual([null, 0, 0, 200]);
      const full = await get(path);
      expect([head.status, head.headers.get('content-type')]).toEqual([full.status, full.headers.get('content-type')]);
      const length = path === 'stream/1' ? null : String((await full.arrayBuffer()).byteLength);
      expect(head.headers.get('content-length')).toBe(length);
    },
  );

  it('is allowed exactly where GET is', async () => {
    const { handler } = servedDesk();
    const ask = (path: string, method: string) =>
      handler(new Request(`http://desk.test/${path}`, { method, headers: { authorization: 'Bearer ada' } }));
    for (const path of ['openapi.json', 'changes', 'events', 'tables/tickets/history?key=1']) {
      expect((await ask(path, 'HEAD')).status).toBe(200);
      expect((await ask(path, 'OPTIONS')).headers.get('allow')).toBe('GET, HEAD');
    }
    expect((await ask('query', 'HEAD')).status).toBe(405);
  });
});

describe('an EventSource', () => {
  const accept = 'text/event-stream';

  it('gets a temporary refusal as a stream that keeps its last id', async () => {
    const { handler, as } = servedDesk(ONE);
    await as('ada').get('changes');
    const limited = await as('ada').get('changes', { accept });
    expect(await limited.text()).toMatch(/^retry: 1000\ndata: \{"type":"error",.*"status":429.*\n\n$/);
    handler.close();
    const closed = await as('ada').get('events', { accept, 'last-event-id': 'log:7' });
    expect([closed.status, closed.headers.get('content-type')]).toEqual([200, accept]);
    expect(await closed.text()).toMatch(/^retry: 1000\nid: log:7\ndata: .*"status":503.*\n\n$/);
    expect((await as('ada').get('events')).status).toBe(503);
  });

  it('gets the HTTP status of a permanent refusal', async () => {
    const { as } = servedDesk();
    expect((await as('ada').get('changes?from=other:1', { accept })).status).toBe(410);
    expect(
      (
        await servedDesk({ authenticate: () => undefined })
          .as('ada')
          .get('changes', { accept })
      ).status,
    ).toBe(401);
  });
});

describe('an error', () => {
  it('quotes only the start and the end of a long string from the request', async () => {
    const { body } = await servedBank().post({ [`a${'🔥'.repeat(100_000)}`]: 1 });
    expect(JSON.stringify(body).length).toBeLessThan(2500);
    expect(body.detail).toMatch(/^a🔥.*….*🔥 is unknown: use /u);
    expect([body.detail.isWellFormed(), body.path.isWellFormed()]).toEqual([true, true]);
  });
});
