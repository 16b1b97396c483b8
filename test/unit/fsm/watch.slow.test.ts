import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { bytesOf, machine, put, type RowMachine } from '../../support/state-machines/row-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const halt = (fsm: RowMachine) =>
  expect(() => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data: new Uint8Array() })).toThrow(
    'is not an encoded command',
  );

/** The result of a promise, or 'pending'. */
async function stateOf(promise: Promise<unknown>): Promise<unknown> {
  let result: unknown = 'pending';
  promise.then(
    (value) => (result = value),
    (error: unknown) => (result = error),
  );
  for (let turn = 0; turn < 50; turn++) await Promise.resolve();
  return result;
}

const sizes = (fsm: RowMachine, since: number, timeoutMs: number, signal?: AbortSignal) =>
  fsm.watch((db) => db.rows.size, { since, timeoutMs, ...(signal !== undefined && { signal }) });

describe('a blocking query', () => {
  it.each([0, 1])('waits at the newest index, %i, although it returns a new instance each time', async (since) => {
    const fsm = machine();
    if (since > 0) put(fsm, 1, 'a');
    const watched = fsm.watch((db) => new URL(`http://host/${db.rows.has('b')}`), { since, timeoutMs: 1000 });
    expect(await stateOf(watched)).toBe('pending');
    put(fsm, 2, 'c');
    expect(await stateOf(watched)).toBe('pending');
    put(fsm, 3, 'b');
    expect(await stateOf(watched)).toEqual({
      index: 3,
      lineage: expect.any(String),
      value: new URL('http://host/true'),
    });
  });

  it('returns another result than at `since` once there is one, or the current result after the timeout', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    put(fsm, 2, 'b');
    expect(await stateOf(sizes(fsm, 1, 1000))).toMatchObject({ index: 2, value: 2 });
    const changed = sizes(fsm, 2, 1000);
    put(fsm, 3, 'a');
    put(fsm, 4, 'c');
    expect(await stateOf(changed)).toMatchObject({ index: 4, value: 3 });
    const unchanged = sizes(fsm, 4, 1000);
    put(fsm, 5, 'a');
    await vi.advanceTimersByTimeAsync(999);
    expect(await stateOf(unchanged)).toBe('pending');
    await vi.advanceTimersByTimeAsync(1);
    expect(await stateOf(unchanged)).toMatchObject({ index: 5, value: 3 });
    expect([vi.getTimerCount(), fsm.store.stats().subscribers]).toEqual([0, []]);
  });

  it('returns the current result at once if the state at `since` was compacted', async () => {
    const fsm = machine({ keep: { batches: 1 } });
    for (const index of [1, 2, 3]) put(fsm, index, 'a');
    expect(await stateOf(sizes(fsm, 1, 1000))).toMatchObject({ index: 3, value: 1 });
  });

  it('fails if the query throws, the caller aborts it, or the machine is closed', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const fails = (): never => {
      throw new Error('no such query');
    };
    expect(await stateOf(fsm.watch(fails, { since: 1, timeoutMs: 1000 }))).toEqual(new Error('no such query'));
    expect(await stateOf(sizes(fsm, 1, 1000, AbortSignal.abort()))).toEqual(withCode('WaitAborted'));
    const controller = new AbortController();
    const [aborted, closed] = [sizes(fsm, 1, 1000, controller.signal), sizes(fsm, 1, 1000)];
    controller.abort();
    expect([await stateOf(aborted), await stateOf(closed)]).toEqual([withCode('WaitAborted'), 'pending']);
    fsm.close();
    expect(await stateOf(closed)).toEqual(withCode('StoreClosed'));
    expect([vi.getTimerCount(), fsm.store.stats().subscribers]).toEqual([0, []]);
  });

  it('rejects invalid timeouts, and accepts 0', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    for (const timeoutMs of ['5', null, Number.NaN, -1])
      expect(await stateOf(sizes(fsm, 1, timeoutMs as number))).toEqual(withCode('OptionInvalid'));
    const current = sizes(fsm, 1, 0);
    await vi.advanceTimersByTimeAsync(0);
    expect(await stateOf(current)).toMatchObject({ index: 1, value: 1 });
  });

  it('can wait forever, or longer than the maximum delay of a timer', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const [forever, long] = [sizes(fsm, 1, Infinity), sizes(fsm, 1, 3e9)];
    expect(vi.getTimerCount()).toBe(1);
    await vi.advanceTimersByTimeAsync(3e9 - 1);
    expect([await stateOf(forever), await stateOf(long)]).toEqual(['pending', 'pending']);
    await vi.advanceTimersByTimeAsync(1);
    expect(await stateOf(long)).toMatchObject({ index: 1, value: 1 });
    expect(vi.getTimerCount()).toBe(0);
    put(fsm, 2, 'b');
    expect(await stateOf(forever)).toMatchObject({ index: 2, value: 2 });
    const called = sizes(fsm, 2, 3e9);
    await vi.advanceTimersByTimeAsync(2.5e9);
    put(fsm, 3, 'c');
    expect(await stateOf(called)).toMatchObject({ index: 3, value: 3 });
    expect(vi.getTimerCount()).toBe(0);
  });

  it('first waits for the index `since`, then for another result', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const ahead = sizes(fsm, 3, 1000);
    put(fsm, 2, 'b');
    expect(await stateOf(ahead)).toBe('pending');
    put(fsm, 4, 'a');
    expect(await stateOf(ahead)).toBe('pending');
    put(fsm, 5, 'c');
    expect(await stateOf(ahead)).toMatchObject({ index: 5, value: 3 });
  });

  it('returns the current result after the timeout if the index is not applied', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const controller = new AbortController();
    const [late, aborted] = [sizes(fsm, 9, 1000), sizes(fsm, 9, 1000, controller.signal)];
    expect(await stateOf(late)).toBe('pending');
    controller.abort();
    expect(await stateOf(aborted)).toMatchObject({ code: 'WaitAborted' });
    await vi.advanceTimersByTimeAsync(1000);
    expect(await stateOf(late)).toMatchObject({ index: 1, value: 1 });
    expect([vi.getTimerCount(), fsm.store.stats().subscribers]).toEqual([0, []]);
  });

  it('returns at once if `since` is an index that a restore has discarded', async () => {
    const [fsm, other] = [machine(), machine()];
    put(other, 3, 'a');
    for (const index of [1, 2, 3, 4, 5]) put(fsm, index, `r${index}`);
    vi.useRealTimers();
    await fsm.restore(await bytesOf(other));
    expect(await sizes(fsm, 5, Infinity)).toMatchObject({ index: 3, value: 1 });
    const next = sizes(fsm, 3, Infinity);
    put(fsm, 4, 'b');
    expect(await next).toMatchObject({ index: 4, value: 2 });
  });
});

describe('waitFor', () => {
  it('resolves when the index or a later one is applied', async () => {
    const fsm = machine();
    const waiting = fsm.waitFor(2);
    put(fsm, 1, 'a');
    expect(await stateOf(waiting)).toBe('pending');
    put(fsm, 3, 'b');
    expect(await stateOf(waiting)).toBeUndefined();
    expect(await stateOf(fsm.waitFor(3))).toBeUndefined();
  });

  it('shares one listener with all other waits and blocking queries on a signal', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const controller = new AbortController();
    const { signal } = controller;
    const listen = vi.spyOn(signal, 'addEventListener');
    const waits = Array.from({ length: 12 }, () => [
      fsm.waitFor(9, { signal }),
      fsm.watch(() => 0, { since: 1, timeoutMs: 1000, signal }),
    ]).flat();
    expect(await stateOf(Promise.race(waits))).toBe('pending');
    expect(listen).toHaveBeenCalledOnce();
    controller.abort();
    for (const wait of waits) expect(await stateOf(wait)).toEqual(withCode('WaitAborted'));
  });

  it('rejects if the caller aborts it, or the machine is closed', async () => {
    const fsm = machine();
    const controller = new AbortController();
    const [aborted, closed] = [fsm.waitFor(9, { signal: controller.signal }), fsm.waitFor(9)];
    controller.abort();
    expect([await stateOf(aborted), await stateOf(closed)]).toEqual([withCode('WaitAborted'), 'pending']);
    fsm.close();
    expect(await stateOf(closed)).toEqual(withCode('StoreClosed'));
  });

  it('rejects an invalid index at once', async () => {
    const fsm = machine();
    for (const index of [Number.NaN, 0.5, -1, Infinity]) {
      expect(await stateOf(fsm.waitFor(index))).toMatchObject({ code: 'OffsetInvalid' });
      expect(await stateOf(sizes(fsm, index, 1000))).toMatchObject({ code: 'OffsetInvalid' });
    }
    expect(vi.getTimerCount()).toBe(0);
  });

  it('rejects if the machine has halted or halts, unless the index is applied', async () => {
    const fsm = machine();
    put(fsm, 1, 'a');
    const [waiting, watching] = [fsm.waitFor(5), sizes(fsm, 5, 1000)];
    halt(fsm);
    expect([await stateOf(waiting), await stateOf(watching)]).toMatchObject([
      { code: 'EntryInvalid' },
      { code: 'EntryInvalid' },
    ]);
    expect(await stateOf(fsm.waitFor(5))).toMatchObject({ code: 'EntryInvalid' });
    expect(await stateOf(fsm.waitFor(1))).toBeUndefined();
  });

  it('rejects if the machine halts in applyBatch, and works again after a restore', async () => {
    const [fsm, other] = [machine(), machine()];
    put(other, 3, 'a');
    vi.useRealTimers();
    const bytes = await bytesOf(other);
    const waiting = fsm.waitFor(3);
    const data = fsm.encode('put', { id: 'a', n: 1 }, { at: 1 });
    const group = [data, new Uint8Array()].map((each, i) => ({ index: i + 1, term: 1, data: each }));
    expect(() => fsm.applyBatch(group)).toThrow('is not an encoded command');
    await expect(waiting).rejects.toMatchObject({ code: 'EntryInvalid' });
    await fsm.restore(bytes);
    await fsm.waitFor(3);
  });
});
