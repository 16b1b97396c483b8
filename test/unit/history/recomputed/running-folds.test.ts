import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore, readAt } from '../../../../src/entries/index.js';
import { platform } from '../../../../src/platform/platform.js';
import { heap } from '../../../../src/platform/runtime/heap.js';
import { ADA, HER_ADDRESS, saleOf, sales, salesProjections } from '../../../support/projections/sales.js';

const SALES = 300;

afterEach(() => void vi.restoreAllMocks());

/** Starts a read, and holds its fold at the first pause after some batches. */
async function pausedRead() {
  const store = createStore({ ...sales, keep: 'all' });
  for (let i = 0; i < SALES; i++)
    store.transact((tx) => tx.emit('Sold', i === 0 ? saleOf(1) : { id: `b${i}`, email: '', cents: 1 }));
  let folds = 0;
  let now = platform.elapsed();
  const projections = salesProjections(1, () => void folds++);
  const controller = new AbortController();
  const read = (options = {}) =>
    readAt(store, SALES, (db) => [db.totals.get('ada')?.email, db.totals.size], { projections, ...options });

  vi.spyOn(platform, 'elapsed').mockImplementation(() => (now += 100));
  const paused = new Promise<() => void>((onPause) => {
    vi.spyOn(platform, 'pause').mockImplementation(() =>
      folds === 0 ? Promise.resolve() : new Promise<void>(onPause),
    );
  });
  const result = read({ signal: controller.signal });
  const resume = await paused;
  vi.restoreAllMocks();
  expect(folds).toBeLessThan(SALES);
  return { store, read, result, resume, controller, folds: () => folds };
}

describe('a running fold', () => {
  it('begins again after an erasure', async () => {
    const { store, read, result, resume } = await pausedRead();
    store.transact((tx) => tx.buyers.put({ id: 'ada', email: 'ada@example.org' }));
    await store.erase(ADA, HER_ADDRESS);
    resume();
    for (const found of [await result, await read()]) expect(found).toEqual(['erased', SALES]);
  });

  it('fails after a restore', async () => {
    const { store, result, resume } = await pausedRead();
    await store.restore(await createStore(sales).snapshot().toBytes());
    resume();
    await expect(result).rejects.toMatchObject({ code: 'LineageChanged' });
  });

  it('stops at its signal, and leaves its work to a reader that has waited', async () => {
    const { read, result, resume, controller, folds } = await pausedRead();
    const next = read();
    controller.abort();
    resume();
    await expect(result).rejects.toMatchObject({ code: 'WaitAborted' });
    expect([await next, folds()]).toEqual([['ada@example.org', SALES], SALES]);
  });

  it('throws HistoryFull if the heap has no room, and does not keep its rows', async () => {
    const store = createStore({ ...sales, keep: 'all' });
    for (let i = 0; i < SALES; i++) store.transact((tx) => tx.emit('Sold', { ...saleOf(1), id: `b${i}` }));
    const projections = salesProjections(1);
    const read = () => readAt(store, SALES, (db) => db.totals.size, { projections });
    vi.spyOn(heap, 'limit', 'get').mockReturnValue(2 ** 24);
    vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    await expect(read()).rejects.toMatchObject({ code: 'HistoryFull', reason: 'PastTooLarge' });
    expect(store.stats().memory?.otherBytes?.['pastStates'] ?? 0).toBe(0);
    vi.restoreAllMocks();
    expect(await read()).toBe(SALES);
  });
});
