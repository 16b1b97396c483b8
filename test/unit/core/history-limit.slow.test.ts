import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { count, groupBy } from '../../../src/entries/folds.js';
import { createStore, type Keep, type NoEvents, type Store } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';
import { heap as realHeap } from '../../../src/platform/runtime/heap.js';
import { collectWarnings } from '../../support/assertions/warnings.js';
import { doc, tables, useSmallHeap } from '../../support/stores/small-heap.js';

type Docs = Store<typeof tables, NoEvents, boolean>;
interface Options {
  readonly onError?: (error: unknown) => void;
  readonly keep?: Keep;
}

const KINDS: [string, (options: Options) => Docs | Promise<Docs>][] = [
  ['a store of memoir', (options) => createStore({ tables, ...options })],
  ['a store of memoir/core', (options) => createCoreStore({ tables, ...options }) as Docs],
  ['a fork', (options) => createStore({ tables, keep: { batches: 1 } }).fork(options)],
];

/** The last room of the histories is then that of about a hundred saves. */
function useHeap() {
  const heap = useSmallHeap();
  vi.spyOn(realHeap, 'limit', 'get').mockReturnValue(2 ** 26);
  return heap;
}

/** Saves until the store refuses, and returns the error. */
function saveUpTo(store: Docs, times: number): unknown {
  try {
    for (let i = 0; i < times; i++) store.transact((tx) => tx.docs.put(doc(0, store.head)));
    return undefined;
  } catch (error) {
    return error;
  }
}

describe.each(KINDS)('%s', (_, create) => {
  async function open(options: Options = { onError() {} }): Promise<Docs> {
    const store = await create(options);
    onTestFinished(() => store.close());
    return store;
  }

  it('keeps more batches than a default window has', async () => {
    const store = await open({});
    for (let i = 0; i < 100_010; i++) store.transact(() => {}, { evenEmpty: true });
    expect(store.retainedFrom).toBe(1);
  });

  it('warns of a nearly full heap, then refuses writes, and deletes nothing', async () => {
    const heap = useHeap();
    const { onError, warnings } = collectWarnings();
    let warnedAt = Infinity;
    const store = await open({
      onError(error) {
        if ((error as { path?: string }).path === 'keep') warnedAt = store.head;
        onError(error);
      },
    });
    expect(saveUpTo(store, 300)).toBeUndefined();
    heap.fill();
    const message = expect.stringMatching(/`store\.compact\(offset\)`.*`keep: \{ bytes \}`/);
    expect(saveUpTo(store, 300)).toMatchObject({ code: 'HistoryFull', message });
    expect(await warnings()).toContainEqual(expect.objectContaining({ reason: 'HeapNearlyFull', message }));
    expect(warnedAt).toBeLessThan(store.head);
    expect(saveUpTo(store, 1)).toMatchObject({ code: 'HistoryFull' });
    expect(await store.history('docs', 0)).toHaveLength(store.head);
  });

  it('accepts writes at once after compact, and refuses again if the heap stays full', async () => {
    const heap = useHeap();
    const store = await open();
    saveUpTo(store, 300);
    heap.fill();
    expect(saveUpTo(store, 300)).toMatchObject({ code: 'HistoryFull' });
    store.compact(store.head + 1);
    expect(saveUpTo(store, 200)).toBeUndefined();
    store.compact(store.head + 1);
    heap.fill();
    expect(saveUpTo(store, 200)).toMatchObject({ code: 'HistoryFull' });
  });

  it('accepts writes when other memory was freed, and forces few collections to find that out', async () => {
    const heap = useHeap();
    let now = 0;
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => now);
    onTestFinished(() => elapsed.mockRestore());
    heap.collect.mockImplementation(() => void (now += 100));
    const store = await open();
    heap.fill();
    for (let i = 0; i < 5; i++) expect(saveUpTo(store, 300)).toMatchObject({ code: 'HistoryFull' });
    expect(heap.collect).toHaveBeenCalledTimes(1);
    heap.collect.mockImplementation(heap.free);
    now += 1000;
    expect(saveUpTo(store, 300)).toBeUndefined();
  });

  it('goes on with a small `keep`, but refuses if `keep` is too large for the heap', async () => {
    useHeap().fill();
    expect(saveUpTo(await open({ keep: { batches: 200 }, onError() {} }), 700)).toBeUndefined();
    const large = await open({ keep: { ageMs: 3_600_000 }, onError() {} });
    expect(saveUpTo(large, 700)).toMatchObject({ code: 'HistoryFull' });
  });
});

it('a background projection keeps only a window, so that compacting its store frees the heap', async () => {
  useSmallHeap().fill();
  const copy = groupBy({ name: 'copies', of: tables, by: 'body', measures: { n: count() } });
  using store = createStore({ tables, onError() {} });
  using follower = await store.project(copy);
  saveUpTo(store, 20);
  await follower.waitFor(store.head);
  expect([store.retainedFrom, follower.stats().log.batches < follower.head]).toEqual([1, true]);
});
