import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { createFsm } from '../../../../../src/entries/fsm.js';
import { serve } from '../../../../../src/entries/server.js';
import {
  authenticate,
  bankCommands,
  command,
  jsonOf,
  poster,
  postRequest,
  queue,
  results,
  servedTables,
} from '../../../../support/servers/served-bank.js';
import { eventSource, readUntil } from '../../../../support/servers/served-node.js';

function servedMachine() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const fsm = createFsm({ tables: servedTables, commands: bankCommands, lineage: 'bank' });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const errors: unknown[] = [];
  const access = { accounts: { read: true, past: true } };
  const handler = serve(fsm, { commands: bankCommands, propose, authenticate, access, onError: (e) => errors.push(e) });
  const get = (path: string) =>
    handler(new Request(`http://bank.test/${path}`, { headers: { authorization: 'Bearer ada' } }));
  const ask = (at?: unknown) => handler(postRequest({ query: { from: 'accounts' }, at }, {}, 'http://bank.test/query'));
  const readsOfBatch1 = () => [
    get('changes?from=bank:2'),
    get('events?from=2'),
    get('tables/accounts/history?key=a&from=2'),
    get('tables/accounts/history?key=a&to=bank:1'),
    ask({ lineage: 'bank', offset: 1 }),
  ];
  return { fsm, propose, errors, handler, ask, readsOfBatch1 };
}

describe('a machine that lags', () => {
  it("makes reads wait for the position that they ask for, without delaying the user's other requests", async () => {
    const { fsm, propose, ask, readsOfBatch1, handler } = servedMachine();
    const waiting = readsOfBatch1();
    expect((await ask()).status).toBe(200);
    await vi.advanceTimersByTimeAsync(1500);
    propose(fsm.encode('echo', 1));
    expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
    handler.close();
  });

  it('answers 503 after a while, and tells an EventSource when to come again', async () => {
    const { ask, readsOfBatch1, handler } = servedMachine();
    const waiting = readsOfBatch1();
    const source = eventSource(handler, 'bank:1');
    await ask();
    await vi.advanceTimersByTimeAsync(2000);
    for (const response of await Promise.all(waiting))
      expect(await jsonOf(response)).toMatchObject({ status: 503, code: 'OffsetInFuture', retryAfter: 1 });
    expect((await source).status).toBe(200);
    expect(await (await source).text()).toMatch(/^retry: 1000\nid: bank:1\n/);
  });
});

describe('a machine that has halted', () => {
  it('ends its streams and answers 503 until it is restored, and tells only onError why', async () => {
    const { fsm, propose, errors, handler, ask } = servedMachine();
    const snapshot = fsm.snapshot();
    const stream = (await eventSource(handler)).text();
    expect(() => propose(new Uint8Array(1))).toThrow('halted');
    await vi.advanceTimersByTimeAsync(500);
    expect(await stream).toContain('NodeHalted');
    const refusal = await ask();
    expect([refusal.status, refusal.headers.get('retry-after')]).toEqual([503, '1']);
    expect(await refusal.text()).not.toContain('entry');
    expect((await poster(handler)({ id: '1', name: 'echo' })).body.reason).toBe('NodeHalted');
    expect(await readUntil(await eventSource(handler), 'NodeHalted')).toContain('retry: 1000');
    expect(errors).toMatchObject([{ code: 'EntryInvalid' }]);
    await fsm.restore(snapshot.persist());
    expect((await ask()).status).toBe(200);
  });
});

it('proposes a command in the version of its client, so that nodes of the old release apply it', async () => {
  const V1 = z.object({
    n: z
      .number()
      .transform((n) => n + 1)
      .pipe(z.number()),
  });
  const to = (old: { n: number }) => ({ doubled: (old.n *= 2) });
  const before = { calculate: command(V1, (_tx, { n }) => 2 * n, { allow: true }) };
  const upcasts = { 1: { codec: V1, to } };
  const after = {
    calculate: command(z.object({ doubled: z.number() }), (_tx, { doubled }) => doubled, {
      allow: true,
      version: 2,
      upcasts,
    }),
  };
  const old = createFsm({ tables: servedTables, commands: before });
  const upgraded = createFsm({ tables: servedTables, commands: after });
  const propose = (data: Uint8Array) => {
    const entry = { index: old.appliedIndex + 1, term: 1, data };
    old.apply(entry);
    return upgraded.apply(entry);
  };
  const post = poster(serve(upgraded, { commands: after, propose, authenticate }));
  const sent = [{ n: 2 }, { n: 'x' }].map((input) => ({ name: 'calculate', version: 1, input }));
  expect(results(await post(queue(1, sent)))).toEqual([6, 'RowInvalid']);
  expect(old.stateHash()).toBe(upgraded.stateHash());
});
