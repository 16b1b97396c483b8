import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { openStore, table } from '../../../src/entries/index.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const tables = { items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };

const WINDOW = { keep: { batches: 3 }, retain: 'all' } as const;

/** A store that keeps 3 of 20 batches in memory, and all of them in its log. */
async function open(more = {}) {
  const medium = new MemoryMedium();
  const store = await openStore({
    tables,
    log: medium.plan(),
    ...WINDOW,
    ...more,
    onError: () => undefined,
  });
  for (let n = 1; n <= 20; n++) await store.transact((tx) => tx.items.put({ id: `i${n % 2}`, n }));
  return { medium, store };
}

describe('firstWhere on a stored log', () => {
  it('finds states whose batches only the log outside the process still has', async () => {
    const { store } = await open();
    expect(store.stats().log.batches).toBe(3);
    const reaches = (n: number) => store.firstWhere((db) => db.items.get('i1')?.n === n);
    expect(await reaches(7)).toMatchObject({ offset: 7, batch: { changes: [{ after: { n: 7 } }] } });
    expect(await reaches(17)).toMatchObject({ offset: 17, batch: { offset: 17 } });
    expect(await reaches(19)).toMatchObject({ offset: 19, batch: { offset: 19 } });
    expect(await reaches(20)).toBeUndefined();
    expect(await store.firstWhere((db) => db.items.size === 0)).toEqual({ offset: 0 });
    expect(await store.firstWhere((db) => db.items.size === 2, { from: 17 })).toEqual({ offset: 17 });
    expect(store.holders()).toEqual([]);
    await store.close();
  });

  it('is refused where the log has removed its first batches', async () => {
    const { medium, store } = await open({ retain: WINDOW.keep });
    await store.saveSnapshot();
    await store.transact((tx) => tx.items.put({ id: 'i1', n: 21 }));
    await store.saveSnapshot();
    expect(medium.floor).toBeGreaterThan(1);
    const search = store.firstWhere((db) => db.items.size === 2);
    await expect(search).rejects.toMatchObject({ code: 'OffsetCompacted', floor: medium.floor });
    await store.close();
  });

  it('finds a batch that leaves the memory during the search', async () => {
    const { store } = await open();
    const search = store.firstWhere((db) => db.items.get('i1')?.n === 19);
    for (let n = 21; n <= 30; n++) await store.transact((tx) => tx.items.put({ id: `i${n % 2}`, n }));
    expect(await search).toMatchObject({ offset: 19 });
    await store.close();
  });

  it('ends at a restore, which removes the batches that it reads', async () => {
    const medium = new MemoryMedium();
    const plan = medium.plan();
    let gate = Promise.resolve();
    /** The log, whose entries are read when the gate is open. */
    const openGated = async () => {
      const log = await plan.open();
      const read = log.read.bind(log);
      return Object.assign(log, {
        async *read(from: number, to?: number) {
          await gate;
          yield* read(from, to);
        },
      });
    };
    const store = await openStore({
      tables,
      log: { ...plan, open: openGated },
      ...WINDOW,
    });
    for (let n = 1; n <= 9; n++) await store.transact((tx) => tx.items.put({ id: 'i1', n }));
    let openGate = () => {};
    gate = new Promise((resolve) => (openGate = resolve));
    const search = store.firstWhere((db) => db.items.get('i1')?.n === 99);
    await store.restore(await store.snapshot().toBytes(), { lineage: 'other' });
    openGate();
    await expect(search).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(store.holders()).toEqual([]);
    await store.close();
  });

  it('rejects if the condition is not a function', async () => {
    const { store } = await open();
    await expect(store.firstWhere('items' as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
    await store.close();
  });
});
