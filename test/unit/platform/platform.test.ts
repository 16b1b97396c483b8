import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore, table } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';

it('logs errors of background work to the console if there is no onError option', () => {
  const consoleError = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
  store.changes().subscribe(() => {
    throw new RangeError('my error');
  });
  store.transact((tx) => tx.tasks.insert({ id: 't1' }));
  expect(consoleError.mock.calls).toEqual([
    ['memoir: unhandled error in a callback or in background work:', new RangeError('my error')],
  ]);
  consoleError.mockRestore();
});

describe('platform in a browser', () => {
  afterEach(() => {
    vi.unstubAllGlobals();
  });

  it.each(['pause', 'idle'] as const)('%s does not use timers, which hidden pages throttle', async (name) => {
    // Browsers have no setImmediate.
    vi.stubGlobal('setImmediate', undefined);
    vi.stubGlobal('setTimeout', () => 0);
    await Promise.all([platform[name](), platform[name]()]);
  });
});

describe('platform under fake timers', () => {
  afterEach(() => {
    vi.unstubAllGlobals();
    vi.useRealTimers();
  });

  it('lets rows expire on time if performance has no origin, as in Jest 29', () => {
    const [start, errors] = [Date.now(), [] as unknown[]];
    let passed = 0;
    vi.stubGlobal('performance', { timeOrigin: () => undefined, now: () => passed });
    const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
    using store = createStore({ tables: { locks }, clock: () => start + passed, onError: (one) => errors.push(one) });
    store.transact((tx) => {
      tx.locks.insert({ id: 'short', until: start + 600_000 });
      tx.locks.insert({ id: 'long', until: start + 3_000_000 });
    });
    passed = 660_000;
    const { result } = store.transact((tx) => [...tx.locks.scan()].map(({ id }) => id));
    expect([result, errors]).toEqual([['long'], []]);
  });

  it('ends a pause although nobody advances the time', async () => {
    vi.useFakeTimers();
    const clear = vi.fn(clearImmediate);
    vi.stubGlobal('clearImmediate', clear);
    await platform.pause();
    expect(clear).toHaveBeenCalled();
  });
});

describe('a wait with an AbortSignal', () => {
  it('removes its listener when it ends', async () => {
    const { signal } = new AbortController();
    const [added, removed] = [vi.spyOn(signal, 'addEventListener'), vi.spyOn(signal, 'removeEventListener')];
    const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    const waiting = [platform.wait(1, signal), store.waitFor(1, { signal })];
    store.transact((tx) => tx.tasks.insert({ id: 't1' }));
    await Promise.all(waiting);
    expect(added).toHaveBeenCalledOnce();
    expect(removed.mock.calls).toEqual(expect.arrayContaining(added.mock.calls));
  });

  it('accepts a signal without removeEventListener', async () => {
    const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    let abort = (): void => undefined;
    const signal = { aborted: false, addEventListener: (_type: 'abort', act: () => void) => void (abort = act) };
    const waiting = store.waitFor(1, { signal });
    abort();
    await expect(waiting).rejects.toMatchObject({ code: 'WaitAborted' });
  });
});
