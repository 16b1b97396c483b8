import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import type { Login } from '../../../../src/entries/server.js';
import { servedAnswers, slowLogin, slowPost } from '../../../support/servers/served-answers.js';
import { jsonOf, open, servedBank } from '../../../support/servers/served-bank.js';

const MINUTE = 60_000;
const OPEN = JSON.stringify({ id: '1', ...open('a') });

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] }));
afterEach(() => void vi.useRealTimers());

/** Reads a stream. Its `end` is its last chunk, or undefined while it is open. */
function watch(response: Response) {
  const stream: { end?: string } = {};
  void response.text().then((text) => (stream.end = text));
  return stream;
}

async function endsOf(streams: readonly { end?: string }[], afterMs = 0) {
  await vi.advanceTimersByTimeAsync(afterMs);
  return streams.map(({ end }) => end);
}

describe('disconnect', () => {
  it('ends the streams of one user, who can connect again', async () => {
    const { handler, get, probe } = servedAnswers();
    const streams = [];
    for (const id of ['ada', 'ada', '7']) streams.push(watch(await get('stream/0', { authorization: `Bearer ${id}` })));
    handler.disconnect('ada');
    expect(await endsOf(streams)).toEqual(['401 LoginExpired', '401 LoginExpired', undefined]);
    expect(await probe()).toBe(200);
    handler.disconnect(7);
    expect((await endsOf(streams))[2]).toBe('401 LoginExpired');
    expect(vi.getTimerCount()).toBe(0);
  });

  it('ends only the requests that a function selects', async () => {
    const { handler, get } = servedAnswers();
    const streams = [watch(await get('stream/0', { 'x-tab': '1' })), watch(await get('stream/0', { 'x-tab': '2' }))];
    handler.disconnect((user, { headers }) => user.id === 'ada' && headers.get('x-tab') === '2');
    expect(await endsOf(streams)).toEqual([undefined, '401 LoginExpired']);
  });

  it.each([
    ['ada', 401],
    ['bob', 200],
  ])('of %s gives %i to a request of ada that is being authenticated', async (id, status) => {
    const login = slowLogin();
    const { handler, probe } = servedAnswers({ authenticate: login.authenticate });
    const answer = probe();
    handler.disconnect('eve');
    handler.disconnect(id);
    login.admit();
    expect([await answer, await probe()]).toEqual([status, 200]);
  });

  it('ends a request that waits for its turn', async () => {
    const { handler, parts, seen } = servedAnswers();
    let resume!: () => void;
    const blocked = new Promise<void>((resolve) => (resume = resolve));
    function* wait() {
      yield blocked;
    }
    const earlier = parts.scheduler.run('ada', wait());
    const { request, send, end } = slowPost('body');
    send(JSON.stringify('x'.repeat(20_000)));
    end();
    const answer = handler(request);
    await vi.advanceTimersByTimeAsync(0);
    expect(parts.memory.bytes).toBe(20_002);
    handler.disconnect('ada');
    expect([(await answer).status, seen.bodies, parts.memory.bytes]).toEqual([401, [], 0]);
    resume();
    await earlier;
  });

  it('refuses a user in place of an id', () => {
    expect(() => servedAnswers().handler.disconnect({ id: 'ada' } as never)).toThrow('needs the id of a user');
  });
});

describe('an open stream', () => {
  const ada = { user: { id: 'ada', roles: ['admin'] } };

  /** A stream whose `authenticate` first returns a login, and later does something else. */
  async function opened(first: Login, later: () => unknown, options: object = {}) {
    const authenticate = vi.fn(later).mockReturnValueOnce(first);
    const served = servedAnswers({ authenticate, reconnectMs: Infinity, ...options });
    return { ...served, authenticate, streams: [watch(await served.get('stream/0'))] };
  }

  it.each([
    ['finds no user', () => undefined, '401 Unauthenticated', 0],
    ['finds an expired login', () => ({ ...ada, expires: 5 }), '401 LoginExpired', 0],
    ['finds other rights', () => ({ user: { id: 'ada', roles: [] } }), '401 LoginExpired', 0],
    ['throws', () => Promise.reject(new Error('the database is down')), '500 Defect', 1],
    ['hangs', () => new Promise(() => {}), '503 LimitExceeded', 1],
  ])('ends if authenticate %s', async (_, later, end, errorCount) => {
    const { streams, errors } = await opened(ada, later);
    expect(await endsOf(streams, MINUTE / 2 - 1)).toEqual([undefined]);
    expect(await endsOf(streams, MINUTE / 2 + 10_001)).toEqual([end]);
    expect([errors.length, vi.getTimerCount()]).toEqual([errorCount, 0]);
  });

  it('ends if the program changes the object that authenticate returns each time', async () => {
    const login = structuredClone(ada);
    const { streams } = await opened(login, () => login);
    login.user.roles.pop();
    expect(await endsOf(streams, MINUTE)).toEqual(['401 LoginExpired']);
  });

  it('goes on while the user is equal, and passes the same request each time', async () => {
    const { streams, authenticate } = await opened(ada, () => structuredClone(ada));
    expect(await endsOf(streams, 10 * MINUTE)).toEqual([undefined]);
    expect(authenticate.mock.calls.length).toBeGreaterThan(10);
    expect(new Set(authenticate.mock.calls.map((call: unknown[]) => call[0])).size).toBe(1);
  });

  it.each([2, 10])('ends at the latest `expires` from authenticate: after %i minutes, not 5', async (minutes) => {
    const start = Date.now();
    const later = () => ({ ...ada, expires: start + minutes * MINUTE });
    const { streams } = await opened({ ...ada, expires: start + 5 * MINUTE }, later);
    expect(await endsOf(streams, minutes * MINUTE - 1)).toEqual([undefined]);
    expect(await endsOf(streams, 1)).toEqual(['401 LoginExpired']);
  });

  it('is not authenticated again if reauthenticateMs is Infinity', async () => {
    const { streams, authenticate } = await opened(ada, () => undefined, { reauthenticateMs: Infinity });
    expect([await endsOf(streams, 100 * MINUTE), authenticate.mock.calls.length]).toEqual([[undefined], 1]);
  });

  it('is reauthenticated with jitter, so that streams opened together are spread out', async () => {
    const seconds: number[] = [];
    const authenticate = () => (seconds.push(Math.floor(Date.now() / 1000)), ada);
    const { get } = servedAnswers({ authenticate });
    for (let i = 0; i < 100; i++) await get('stream/0');
    await vi.advanceTimersByTimeAsync(MINUTE);
    expect(new Set(seconds).size).toBeGreaterThan(15);
  });

  it.each([0, '1000', NaN])('refuses the interval %s', (reauthenticateMs) => {
    expect(() => servedBank({ reauthenticateMs })).toThrow(expect.objectContaining({ path: 'reauthenticateMs' }));
  });
});

describe('a command with a slow body', () => {
  type Bank = ReturnType<typeof servedBank>;

  it.each([
    ['its login expires', () => vi.advanceTimersByTimeAsync(1000), 401],
    ['its user is disconnected', ({ handler }: Bank) => handler.disconnect('ada'), 401],
    ['the handler closes', ({ handler }: Bank) => handler.close(), 503],
  ])('is refused at once, and never runs, when %s', async (_, act, status) => {
    const bank = servedBank({ authenticate: () => ({ user: { id: 'ada' }, expires: Date.now() + 1000 }) });
    const { request, send, end } = slowPost('commands');
    const answer = bank.handler(request);
    await vi.advanceTimersByTimeAsync(0);
    await Promise.resolve(act(bank));
    expect((await answer).status).toBe(status);
    send(OPEN);
    end();
    await vi.advanceTimersByTimeAsync(0);
    expect([bank.store.head, bank.errors]).toEqual([0, []]);
  });

  it('does not run after its login has expired, even if the timer is late', async () => {
    const { handler, store } = servedBank({ authenticate: () => ({ user: { id: 1 }, expires: Date.now() + 1000 }) });
    const { request, send, end } = slowPost('commands');
    const answer = handler(request);
    await vi.advanceTimersByTimeAsync(0);
    vi.setSystemTime(Date.now() + 1000);
    send(OPEN);
    end();
    expect([(await answer).status, store.head]).toEqual([401, 0]);
  });
});

describe('a slow authenticate', () => {
  it('has a time limit, and is reported', async () => {
    const { post, errors } = servedBank({ authenticate: slowLogin().authenticate });
    const answer = post(OPEN);
    await vi.advanceTimersByTimeAsync(10_000);
    expect((await answer).body).toMatchObject({ status: 503, retryAfter: 1, limit: { name: 'msPerAuthentication' } });
    expect(errors).toHaveLength(1);
  });

  it('does not delay the answer when the handler closes, and no route runs after it', async () => {
    const login = slowLogin();
    const { handler, get, seen } = servedAnswers({ authenticate: login.authenticate });
    const answer = get('short/0');
    handler.close();
    expect(await jsonOf(await answer)).toMatchObject({ status: 503, code: 'StoreClosed' });
    login.admit();
    await vi.advanceTimersByTimeAsync(0);
    expect([seen.requests, vi.getTimerCount()]).toEqual([0, 0]);
  });
});
