import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { recentClients } from '../../../../../src/commands/session-tables.js';
import { createStore } from '../../../../../src/entries/index.js';
import { platform } from '../../../../../src/platform/platform.js';
import {
  command,
  postRequest,
  queue,
  results,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';
import { put, PUT, servedBoard, titlesOf, undo } from '../../../../support/servers/served-board.js';

const times = <A>(count: number, item: A): A[] => Array.from({ length: count }, () => item);

describe('valuesPerInput', () => {
  it('rejects an input before its schema sees it, and the next command runs', async () => {
    const seen: unknown[] = [];
    const commands = {
      list: command(
        z.array(z.object({ n: z.number() })).refine((list) => seen.push(list)),
        (_tx, list) => list.length,
        { allow: true },
      ),
    };
    const { post } = servedBank({ commands, limits: { valuesPerInput: 5 } });
    const list = (length: number) => ({ name: 'list', input: times(length, { n: 1 }) });
    const answer = await post({ ...queue(1, [list(3), list(2)]), definitions: { list: 'unknown' } });
    expect([results(answer), seen.length]).toEqual([['BatchTooLarge', 2], 1]);
    expect((await post({ id: '1', ...list(3) })).body).toMatchObject({
      status: 422,
      reason: 'LimitExceeded',
      path: 'input',
      detail: 'input has 7 values: the limit valuesPerInput of 5 is exceeded',
    });
  });

  it('delays the user, and no other, after a schema has taken long to refuse an input', async () => {
    let now = 0;
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => now);
    let endWait!: () => void;
    const wait = vi.spyOn(platform, 'wait').mockImplementation(() => new Promise((resolve) => (endWait = resolve)));
    onTestFinished(() => [elapsed, wait].forEach((spy) => spy.mockRestore()));
    const slowlyRefused = z.array(z.null()).refine((list) => list.length === 0 || (now += 100) < 0);
    const { post } = servedBank({ commands: { list: command(slowlyRefused, () => 'done', { allow: true }) } });
    const answered: unknown[] = [];
    const invalid = post(queue(1, [{ name: 'list', input: times(2000, null) }])).then((one) =>
      answered.push(results(one)),
    );
    await expect.poll(() => wait.mock.calls[0]?.[0]).toBe(2000);
    answered.push(results(await post(queue(1, [{ name: 'list', input: [] }]), { authorization: 'Bearer bob' })));
    endWait();
    await invalid;
    expect(answered).toEqual([['done'], ['RowInvalid']]);
  });
});

describe('the commands of one user', () => {
  /** Reading the input of `slow` and running it each take a millisecond, by a clock that stands still otherwise. */
  function slowServer(options: object = {}) {
    let now = 0;
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => now);
    onTestFinished(() => elapsed.mockRestore());
    const ran: string[] = [];
    const slow = command(
      z.null().refine(() => ++now),
      (_tx, _input, { user }) => void (now++, ran.push(user.id)),
      { allow: true },
    );
    return { ...servedBank({ commands: { slow }, ...options }), ran, now: () => now };
  }
  const slow = { name: 'slow', input: null };

  it.each([
    [1, 200],
    [100, 2],
  ])('yield to the event loop, in %i requests of %i commands each', async (requests, each) => {
    const { post, ran, now } = slowServer();
    const all = Promise.all(times(requests, 0).map((_, i) => post({ ...queue(1, times(each, slow)), client: `${i}` })));
    let longest = 0;
    while (ran.length < 200) {
      const before = now();
      await new Promise((resolve) => setImmediate(resolve));
      longest = Math.max(longest, now() - before);
    }
    expect(longest).toBeLessThanOrEqual(10);
    expect((await all).flatMap(results)).toEqual(times(200, undefined));
  });

  it('do not make those of another user wait', async () => {
    const { post, ran } = slowServer();
    await Promise.all([post(queue(1, times(100, slow))), post(queue(1, [slow]), { authorization: 'Bearer bob' })]);
    expect(ran.indexOf('bob')).toBe(0);
  });

  it('stop when the handler closes', async () => {
    const { post, ran, handler } = slowServer();
    const answer = post(queue(1, times(100, slow)));
    while (ran.length === 0) await new Promise((resolve) => setImmediate(resolve));
    handler.close();
    const { length } = ran;
    expect([(await answer).status, ran.length]).toEqual([503, length]);
  });

  it('stop when the login expires', async () => {
    const { post, ran } = slowServer({ authenticate: () => ({ user: { id: 'ada' }, expires: 1e6 }) });
    const clock = vi.spyOn(platform, 'clock').mockImplementation(() => (ran.length < 20 ? 0 : 1e6));
    onTestFinished(() => clock.mockRestore());
    expect([(await post(queue(1, times(100, slow)))).body.reason, ran.length]).toEqual(['LoginExpired', 20]);
  });

  it('each undo one command if many undos arrive at once', async () => {
    const { store, run } = servedBoard();
    await run('ada', ...times(61, 0).map((_, i) => put('a', `title ${i}`)));
    const answers = await Promise.all(times(30, 0).map(() => run('ada', undo, undo)));
    expect([answers.flat(), titlesOf(store)]).toEqual([times(60, PUT), { a: 'title 0' }]);
  });
});

describe('memoryPerUser', () => {
  const commands = {
    fill: command(t.number, (_tx, length) => 'x'.repeat(length), { allow: true }),
    drop: command(t.unknown, () => undefined, { allow: true }),
  };
  const limits = { memoryPerUser: 1_000_000 };
  const fills = (count: number) => queue(1, times(count, { name: 'fill', input: 100_000 }));

  it('counts the answer to commands until it is read', async () => {
    const { handler, post } = servedBank({ commands, limits });
    const unread = await handler(postRequest(fills(8)));
    expect((await post(fills(8))).body).toMatchObject({ status: 429, limit: { name: 'memoryPerUser' } });
    expect(JSON.parse(await unread.text()).outcomes).toHaveLength(8);
    expect(results(await post(fills(8)))).toHaveLength(8);
  });

  it('counts inputs', async () => {
    const { store, post } = servedBank({ commands, limits });
    const { body } = await post(queue(1, [{ name: 'drop', input: times(10_000, {}) }]));
    expect([body, store.head]).toMatchObject([{ status: 413, limit: { name: 'memoryPerUser' } }, 0]);
  });
});

describe('recentClients', () => {
  it('returns a bounded number of the newest sessions', () => {
    const store = createStore({ tables: servedTables, clock: () => 0 });
    store.transact((tx) => {
      for (let i = 0; i < 1000; i++)
        tx['memoir.sessions'].put({
          user: 'ada',
          client: `${i}`,
          sequence: 1,
          confirmed: 0,
          expires: 1e9 + +(i > 998),
        });
    });
    const clients = store.read((view) => recentClients(view, { id: 'ada' }));
    expect([clients[0], clients.length]).toEqual(['999', 256]);
  });
});
