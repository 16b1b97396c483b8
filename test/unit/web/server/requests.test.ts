import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore } from '../../../../src/entries/index.js';
import { serve } from '../../../../src/entries/server.js';
import { platform } from '../../../../src/platform/platform.js';
import {
  add,
  authenticate,
  bankCommands,
  bankTables,
  postRequest,
  queue,
  servedBank,
  servedStream,
} from '../../../support/servers/served-bank.js';

const echo = { id: '1', name: 'echo', input: 1 };

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

describe('serve', () => {
  it('reads a body where the global Uint8Array is not that of Node, as in jsdom', async () => {
    const { post } = servedBank();
    vi.stubGlobal('Uint8Array', class extends Uint8Array {});
    expect((await post(echo)).body).toMatchObject({ status: 'accepted', value: 1 });
  });

  it.each([
    ['authenticate', { authenticate: undefined }],
    ['limit', { limit: {} }],
    ['limits.bytes', { limits: { bytes: 1 } }],
    ['limits.bodyBytes', { limits: { bodyBytes: 0 } }],
    ['retention.idMs', { retention: { idMs: Infinity } }],
    ['origins', { origins: ['*'] }],
    ['origins', { origins: ['https://app.test/'] }],
    ['prefix', { prefix: 'api' }],
    ['propose', { propose: () => {} }],
    ['commands.x', { commands: { x: () => {} } }],
  ])('refuses an invalid option %s', (path, options) => {
    expect(() => servedBank(options)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });

  it('says that commands need the session tables', () => {
    const store = createStore({ tables: bankTables });
    expect(() => serve(store, { commands: bankCommands, authenticate })).toThrow('...sessionTables()');
  });

  it('says that commands need the full store', () => {
    const store = createCoreStore({ tables: bankTables }) as never;
    expect(() => serve(store, { commands: {}, authenticate })).toThrow('not one of `memoir/core`');
  });

  it('finds routes under its prefix, and names the allowed methods', async () => {
    const { handler } = servedBank({ prefix: '/api' });
    const statusAt = async (path: string) => (await handler(postRequest(echo, {}, `http://bank.test${path}`))).status;
    expect(await Promise.all(['/api/commands?x', '/commands', '/apicommands'].map(statusAt))).toEqual([200, 404, 404]);
    const { status, headers } = await handler(new Request('http://bank.test/api/commands'));
    expect([status, headers.get('allow'), headers.get('cache-control')]).toEqual([405, 'POST', 'no-store']);
  });

  it.each([
    ['', '{'],
    ['', ''],
    ['', 'null'],
    ['', [echo]],
    ['id', { name: 'echo' }],
    ['id', { ...echo, id: 'x'.repeat(129) }],
    ['inputs', { ...echo, inputs: 1 }],
    ['commands', { commands: {} }],
    ['commands.1.name', { commands: [echo, { id: '2' }] }],
    ['commands.0.sequence', { commands: [{ sequence: 1, name: 'echo' }] }],
    ['commands.1.sequence', queue(1, [add(1), { ...add(1), sequence: 3 }])],
    ['confirmed', queue(1, [], -1)],
  ])('names the field "%s" of a malformed body', async (path, body) => {
    const answer = await servedBank().post(body);
    expect(answer.body).toMatchObject({ title: 'Bad Request', status: 400, code: 'OptionInvalid', path });
  });
});

describe('authentication', () => {
  it.each([
    ['Unauthenticated', null],
    ['LoginExpired', { user: { id: 1 }, expires: new Date(5) }],
  ])('answers 401 with %s', async (reason, login) => {
    const { store, post } = servedBank({ authenticate: () => Promise.resolve(login) });
    const { status, headers, body } = await post(echo);
    expect([status, body.reason, headers.get('www-authenticate'), store.head]).toEqual([401, reason, 'Bearer', 0]);
  });

  it.each([
    ['throws', () => Promise.reject(new Error('secret'))],
    ['returns a user instead of a login', () => ({ id: 'ada' })],
    ['returns an invalid time', () => ({ user: { id: 'ada' }, expires: new Date('never') })],
  ])('tells only the operator if it %s', async (_, broken) => {
    const { post, errors } = servedBank({ authenticate: broken });
    expect((await post(echo)).body).toEqual({ title: 'Internal Server Error', status: 500, code: expect.any(String) });
    expect(errors).toHaveLength(1);
  });
});

describe('requests from other sites', () => {
  it.each([
    [200, {}],
    [200, { 'sec-fetch-site': 'same-origin', origin: 'https://behind-a-proxy.test' }],
    [200, { origin: 'http://bank.test' }],
    [200, { 'sec-fetch-site': 'cross-site', origin: 'https://app.test' }],
    [403, { 'sec-fetch-site': 'cross-site', origin: 'https://other.test' }],
    [403, { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }],
    [403, { 'sec-fetch-site': 'same-site', origin: 'http://blog.bank.test' }],
    [403, { origin: 'null' }],
    [403, { origin: 'http://bank.test:8080' }],
    [415, { 'content-type': 'text/plain; application/json' }],
    [415, { 'content-type': 'application/x-www-form-urlencoded' }],
  ])('get %i with %j', async (expected, headers: Record<string, string>) => {
    const { store, post } = servedBank({ origins: ['https://app.test'] });
    const answer = await post(echo, headers);
    expect([answer.status, store.head]).toEqual([expected, expected === 200 ? 1 : 0]);
    const allowed = headers['origin'] === 'https://app.test' ? headers['origin'] : null;
    expect(answer.headers.get('access-control-allow-origin')).toBe(allowed);
  });

  it('get a preflight answer without a login, if their origin is listed', async () => {
    const { handler } = servedBank({ origins: ['https://app.test'] });
    const ask = (origin: string) => {
      const headers = { origin, 'access-control-request-method': 'POST', 'access-control-request-headers': 'x-a' };
      return handler(new Request('http://bank.test/commands', { method: 'OPTIONS', headers }));
    };
    const { status, headers } = await ask('https://app.test');
    const allowed = ['credentials', 'methods', 'headers'].map((name) => headers.get(`access-control-allow-${name}`));
    expect([status, ...allowed]).toEqual([204, 'true', 'POST', 'x-a']);
    expect((await ask('https://other.test')).status).toBe(403);
  });
});

describe('limits', () => {
  it.each([
    ['bodyBytes', JSON.stringify(echo).length, echo, { ...echo, input: 10 }],
    ['bodyDepth', 3, { ...echo, input: [[]] }, { ...echo, input: [[[]]] }],
    ['commandsPerRequest', 1, { commands: [echo] }, { commands: [echo, echo] }],
  ])('hold exactly for %s', async (name, value, within, beyond) => {
    const { post } = servedBank({ limits: { [name]: value } });
    expect((await post(within)).status).toBe(200);
    expect((await post(beyond)).body).toMatchObject({ status: 413, reason: 'LimitExceeded', limit: { name, value } });
  });

  it('refuse a body that is nested deeper than the stack', async () => {
    const { body } = await servedBank().post('['.repeat(200_000) + ']'.repeat(200_000));
    expect(body.limit.name).toBe('bodyDepth');
  });

  it.each(['requestsPerSecond', 'commandsPerSecond'])('allow each user a burst, and then %s', async (name) => {
    const elapsed = vi.spyOn(platform, 'elapsed').mockReturnValue(1e6);
    const { post } = servedBank({ limits: { [name]: 2 } });
    const accepted = async () => {
      let count = 0;
      while ((await post(echo)).status === 200) count++;
      return count;
    };
    expect(await accepted()).toBe(10);
    const { status, headers, body } = await post(echo);
    expect([status, headers.get('retry-after'), body.limit.name]).toEqual([429, '1', name]);
    expect((await post(echo, { authorization: 'Bearer bob' })).status).toBe(200);
    elapsed.mockReturnValue(1e6 + 1000);
    expect(await accepted()).toBe(2);
  });
});

describe('a stream', () => {
  const get = (signal: AbortSignal | null = null) =>
    new Request('http://bank.test/stream/a%20b', { headers: { authorization: 'Bearer ada' }, signal });

  async function* waiting({ params }: { params: Readonly<Record<string, string>> }) {
    yield `${params['name']} `;
    await new Promise(() => {});
  }

  it('ends when its login expires, even while the route waits', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    const login = { user: { id: 1 }, expires: Date.now() + 2 ** 32 };
    const handler = servedStream(waiting, {
      authenticate: () => login,
      reauthenticateMs: Infinity,
      reconnectMs: Infinity,
    });
    const reader = (await handler(get())).body!.pipeThrough(new TextDecoderStream()).getReader();
    expect((await reader.read()).value).toBe('a b ');
    const last = reader.read();
    // Synchronously, so that no periodic work of another store in this process runs for 50 days.
    vi.advanceTimersByTime(2 ** 32);
    expect([(await last).value, (await reader.read()).done]).toEqual(['LoginExpired', true]);
    handler.close();
  });

  it('ends when the handler closes, which then refuses requests', async () => {
    const handler = servedStream(waiting);
    const response = await handler(get());
    handler.close();
    expect(await response.text()).toBe('StoreClosed');
    expect((await handler(get())).status).toBe(503);
  });

  it('ends with only the code of an error', async () => {
    const onError = vi.fn();
    const failing = async function* () {
      yield 'one ';
      await Promise.reject(new Error('secret'));
    };
    expect(await (await servedStream(failing, { onError })(get())).text()).toBe('one Defect');
    expect(onError).toHaveBeenCalledOnce();
  });

  it('reports no error when its client goes away, also where DOMException is replaced, as in jsdom', async () => {
    vi.stubGlobal('DOMException', class extends Error {});
    const onError = vi.fn<(error: unknown) => void>();
    const controller = new AbortController();
    const response = await servedStream(waiting, { onError })(get(controller.signal));
    controller.abort();
    await response.text();
    expect(onError).not.toHaveBeenCalled();
  });

  it('counts as a connection of its user until it is cancelled or aborted', async () => {
    const handler = servedStream(waiting, { limits: { connectionsPerUser: 1 } });
    const first = await handler(get());
    expect(await (await handler(get())).json()).toMatchObject({ status: 429, limit: { name: 'connectionsPerUser' } });
    await first.body!.cancel();
    const controller = new AbortController();
    const request = get(controller.signal);
    expect([(await handler(request)).status, (await handler(get())).status]).toEqual([200, 429]);
    controller.abort();
    expect([request.signal.aborted, (await handler(get())).status]).toEqual([true, 200]);
  });
});
