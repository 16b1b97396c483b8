import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { openStore, table } from '../../../src/entries/index.js';
import { LogTail } from '../../../src/snapshots/merge/log-tail.js';
import { NetRows } from '../../../src/snapshots/merge/net-rows.js';
import { mergeAbove } from '../../support/logs/small-thresholds.js';
import { events, insertOrders, orders, revenue } from '../../support/projections/revenue.js';
import { LedgerFolder } from '../../support/stores/ledger.js';
import { doc, LIMIT, save, tables, useSmallHeap } from '../../support/stores/small-heap.js';

const NO_SNAPSHOTS = { snapshotEvery: { batches: 1e6 }, segmentBytes: 2 ** 20 };
const SHORT_WINDOW = { keep: { batches: 1 }, retain: 'all' } as const;

function spyOn<A extends object>(target: A, method: keyof A) {
  const spy = vi.spyOn(target as Record<string, () => unknown>, method as string);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

/** A folder with a snapshot of 3 large rows, and then 60 updates of them. */
async function docsFolder() {
  const folder = new LedgerFolder();
  const open = () => openStore({ tables, log: folder.plan(NO_SNAPSHOTS), ...SHORT_WINDOW });
  await using store = await open();
  await save(store, 3, 3);
  await store.saveSnapshot();
  await save(store, 60, 3);
  return open;
}

describe('a merge', () => {
  it('ends when it has collected its share of the heap, and the other batches are applied', async () => {
    const open = await docsFolder();
    mergeAbove(1);
    useSmallHeap();
    const added = spyOn(NetRows.prototype, 'addEncoded');
    await using store = await open();
    // An update has two rows of 10 kB.
    expect(added).toHaveBeenCalledTimes(Math.ceil(LIMIT / 16 / 20_000));
    expect([...store.now().docs.scan()]).toEqual([doc(0, 61), doc(1, 62), doc(2, 63)]);
  });

  it("continues after the first batch of a log, which records a projection's version", async () => {
    const folder = new LedgerFolder();
    const options = { tables: { orders }, events, projections: [revenue()], ...SHORT_WINDOW };
    const open = () => openStore({ ...options, log: folder.plan(NO_SNAPSHOTS) });
    const first = await open();
    await insertOrders(first, 20);
    await first.close();
    mergeAbove(1);
    const added = spyOn(NetRows.prototype, 'addEncoded');
    await using store = await open();
    expect(added.mock.calls.length).toBeGreaterThan(20);
    expect(store.head).toBe(20);
    expect(store.read(revenue().read)).toBe(2000);
  });

  it('falls back to the refusal of rows that violate a new unique index', async () => {
    const folder = new LedgerFolder();
    const open = (unique: boolean) => {
      const items = table(z.object({ id: z.int(), code: z.int() }), {
        primaryKey: 'id',
        indexes: { byCode: { on: ['code'], unique } },
      });
      return openStore({ tables: { items }, log: folder.plan(NO_SNAPSHOTS), ...SHORT_WINDOW });
    };
    const store = await open(false);
    for (let id = 0; id < 8; id++) {
      await store.transact((tx) => tx.items.insert({ id, code: id >> 1 }));
      if (id === 2) await store.saveSnapshot();
    }
    await store.close();
    mergeAbove(1);
    const load = spyOn(LogTail.prototype, 'load');
    await expect(open(true)).rejects.toThrow('table items has two rows with the key 0 in the unique index byCode');
    expect(load).toHaveBeenCalledOnce();
  });
});

describe('a past state after many batches', () => {
  it('is refused if its rows do not fit into the heap', async () => {
    const open = await docsFolder();
    await using store = await open();
    const heap = useSmallHeap();
    heap.exhaust();
    await expect(store.asOf(30)).rejects.toMatchObject({ code: 'HistoryFull', reason: 'PastTooLarge' });
    heap.free();
    expect([...(await store.asOf(30)).docs.scan()]).toEqual([doc(0, 28), doc(1, 29), doc(2, 30)]);
  });

  it('does not hide that an alias gives two rows the same key', async () => {
    const log = new LedgerFolder().plan(NO_SNAPSHOTS);
    const Row = z.object({ id: z.string(), n: z.int() });
    const plain = table(Row, { primaryKey: 'id' });
    const store = await openStore({ tables: { jobs: plain, tasks: plain }, log, ...SHORT_WINDOW });
    await store.transact((tx) => tx.jobs.insert({ id: 'a', n: 1 }));
    await store.transact((tx) => tx.tasks.insert({ id: 'a', n: 2 }));
    await store.transact((tx) => tx.tasks.delete('a'));
    for (let n = 0; n < 20; n++) await store.transact((tx) => tx.tasks.put({ id: 'b', n }));
    await store.saveSnapshot();
    await store.close();
    const tasks = table(Row, { primaryKey: 'id', aliases: ['jobs'] });
    await using merged = await openStore({ tables: { tasks }, log, ...SHORT_WINDOW });
    await expect(merged.asOf(2)).rejects.toThrow('its alias jobs gives two rows the key "a"');
    expect([...(await merged.asOf(1)).tasks.scan()]).toEqual([{ id: 'a', n: 1 }]);
  });

  it.each([
    ['a row of the snapshot', 0],
    ['a row of an earlier batch', 2],
  ])('does not hide that a migration gives an inserted row the key of %s', async (_, first) => {
    const folder = new LedgerFolder();
    const names = table(z.object({ name: z.string() }), { primaryKey: 'name' });
    const options = { tables: { names }, log: folder.plan(NO_SNAPSHOTS), ...SHORT_WINDOW };
    const store = await openStore(options);
    const inserted = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].with(first, 'X').with(3, 'x');
    for (const name of inserted) {
      await store.transact((tx) => tx.names.insert({ name }));
      if (store.head === 1) await store.saveSnapshot();
    }
    await store.transact((tx) => tx.names.delete('X'));
    for (let i = 0; i < 20; i++) await store.transact((tx) => tx.names.insert({ name: `later ${i}` }));
    await store.saveSnapshot();
    await store.close();
    const migrate = { names: { 2: ({ name }: { name: string }) => ({ name: name.toLowerCase() }) } };
    await using migrated = await openStore({ ...options, migrate });
    await expect(migrated.asOf(7)).rejects.toThrow('keys must be unique');
  });
});
