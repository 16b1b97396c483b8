// What the verification makes of rows that differ from a new fold for a good reason, and of wrong ones like them.
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { count, groupBy, sum } from '../../../../src/entries/folds.js';
import {
  openStore,
  projection,
  readAt,
  table,
  type MemoirError,
  type Projection,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  deleteHistory,
  events,
  gross,
  insertOrders,
  net,
  orders,
  revenue,
  Order,
} from '../../../support/projections/revenue.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const Total = table(z.object({ tax: z.number(), sum: z.number(), at: z.number() }), { primaryKey: 'tax' });

/** Keeps a timestamp, and the rows of emptied groups. */
const totals = (amount = net, version = 1) =>
  projection({
    name: 'totals',
    version,
    from: 'rows',
    sources: { orders },
    tables: { totals: Total },
    on: {
      changes: {
        orders(tx, { before, after }) {
          const add = (order: Order, sign: number) => {
            const old = tx.totals.get(order.tax)?.sum ?? 0;
            tx.totals.put({ tax: order.tax, sum: old + sign * amount(order), at: tx.at });
          };
          if (before) add(before, -1);
          if (after) add(after, 1);
        },
      },
    },
  });

/** Counts the changes of the revenue. */
const moves = (source: ReturnType<typeof revenue>, step = 1, keepRows = false) =>
  projection({
    name: 'moves',
    keepRows,
    sources: source.tables,
    tables: { moves: table(z.object({ id: z.int(), n: z.number() }), { primaryKey: 'id' }) },
    on: {
      changes: {
        revenue: (tx, { after }) => void tx.moves.put({ id: 0, n: (tx.moves.get(0)?.n ?? 0) + step * after!.value }),
      },
    },
  });

const nextId = (tx: { orders: { size: number } }) => tx.orders.size + 1;

function shop() {
  const log = fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 4096 });
  let time = 0;

  /** Returns the projections of which an opening has warned. Then it writes. */
  return async (projections: readonly Projection[], { deletesHistory = false, ...options }: object & Deleting = {}) => {
    const warned: unknown[] = [];
    const onError = (error: unknown) => void warned.push((error as MemoirError).projection);
    const given = { tables: { orders }, events, projections, log, onError, clock: () => ++time, ...options };
    await using store = await openStore(given);
    for (let i = 0; i < 60; i++)
      await store.transact((tx) => tx.orders.insert({ id: nextId(tx), net: 10 ** (i % 7) / 3, tax: i % 4 }));
    await store.transact((tx) => tx.orders.insert({ id: 0, net: 5, tax: 1000 + store.head }));
    await store.transact((tx) => tx.orders.delete(0));
    if (deletesHistory) await deleteHistory(store).then(() => store.close().then(() => log.compact({ keep: 1 })));
    return warned;
  };
}

interface Deleting {
  readonly deletesHistory?: boolean;
}

describe('a projection from rows that keeps timestamps and emptied groups', () => {
  it('is verified if it has folded every batch, and repaired if its fold has changed', async () => {
    const open = shop();
    await open([totals()]);
    expect(await open([totals()])).toEqual([]);
    expect(await open([totals(gross)])).toEqual(['totals']);
  });

  it('is kept if it was built later, and still repaired if its fold has changed', async () => {
    const open = shop();
    await open([]);
    await open([totals()]);
    expect(await open([totals()])).toEqual([]);
    expect(await open([totals(gross)])).toEqual(['totals']);
  });
});

it('repairs the projections from rows if the first batches are gone', async () => {
  const large = (limit: number) =>
    groupBy({ name: 'large', of: { orders }, by: 'tax', where: (row) => row.net > limit, measures: { n: count() } });
  const open = shop();
  await open([revenue(), totals(), large(1)], { deletesHistory: true });
  expect(await open([revenue(), totals(), large(1)])).toEqual([]);
  expect(await open([revenue(), totals(), large(50)])).toEqual(['large']);
  expect(await open([revenue(), totals(gross), large(50)])).toEqual(['totals']);
});

it('verifies exact sums that hold their value in other parts', async () => {
  const sums = groupBy({ name: 'sums', of: { orders }, by: 'tax', measures: { net: sum('net') } });
  const log = fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 4096 });
  const options = { tables: { orders }, projections: [sums], log };
  const first = await openStore(options);
  for (let id = 200; id > 0; id--)
    await first.transact((tx) => tx.orders.insert({ id, net: 1.1 ** ((id * 37) % 400), tax: id % 5 }));
  await deleteHistory(first);
  await first.close();
  await log.compact({ keep: 1 });
  await using store = await openStore(options);
  expect([store.retainedFrom > 1, store.head]).toEqual([true, 202]);
});

it('skips rows that migrate converts', async () => {
  const open = shop();
  await open([revenue()]);
  const migrate = { revenue: { 2: (row: { id: string; value: number }) => ({ ...row, value: 2 * row.value }) } };
  expect(await open([revenue()], { migrate } as object)).toEqual([]);
});

describe('a reader', () => {
  const chain = (source: ReturnType<typeof revenue>, step?: number) => [source, moves(source, step)];

  it('is repaired if its own fold has changed', async () => {
    const open = shop();
    await open(chain(revenue()));
    expect(await open(chain(revenue()))).toEqual([]);
    expect(await open(chain(revenue(), 2))).toEqual(['moves']);
  });

  it('is rebuilt with a source that has changed', async () => {
    const open = shop();
    await open(chain(revenue()));
    expect(await open(chain(revenue(gross)))).toEqual(['revenue']);
  });

  it('is verified against the logged rows of a source with keepRows: true', async () => {
    const open = shop();
    await open(chain(revenue()));
    await open(chain(revenue(gross, { keepRows: true })));
    expect(await open(chain(revenue(gross, { keepRows: true })))).toEqual([]);
  });

  it('is repaired from those rows if its fold has changed', async () => {
    const open = shop();
    await open(chain(revenue(net, { keepRows: true })));
    const changed = chain(revenue(gross, { keepRows: true }), 2);
    expect(await open(changed)).toEqual(['revenue', 'moves']);
    expect(await open(changed)).toEqual([]);
  });

  it('keeps its rows if that source was rebuilt, since it has then folded other changes', async () => {
    const open = shop();
    await open(chain(revenue(net, { keepRows: true })));
    const rebuilt = chain(revenue(gross, { keepRows: true, version: 2 }));
    expect([await open(rebuilt), await open(rebuilt)]).toEqual([[], []]);
  });
});

describe('the rows of a projection with keepRows: true are kept', () => {
  async function open(log: ReturnType<typeof fileLog>, projections: readonly Projection[], options = {}) {
    const reasons: unknown[] = [];
    const onError = (error: unknown) => void reasons.push((error as MemoirError).reason);
    const store = await openStore({ tables: { orders }, events, projections, log, onError, ...options });
    const rowsOf = (name: string) => store.read((db) => [...(Reflect.get(db, name) as typeof db.orders).scan()]);
    return { store, reasons, rowsOf, [Symbol.asyncDispose]: () => store.close() };
  }

  async function filled(projections: readonly Projection[]) {
    const log = fileLog({ dir: testFolder(), fsync: 'never' });
    await using first = await open(log, projections);
    await insertOrders(first.store, 3);
    return log;
  }

  it('by an erasure, which reports that', async () => {
    await using next = await open(await filled([revenue()]), [revenue(gross, { keepRows: true })]);
    const receipt = await eraseAsAdvised(next.store, { table: 'orders', key: 1 });
    expect(receipt).toMatchObject({ searched: ['revenue'] });
    expect(next.rowsOf('revenue')).toMatchObject([{ value: 300 - 120 }]);
  });

  it.each(['blocking', 'online'])('by a new default in its source, with %s rebuilds', async (rebuild) => {
    const fields = { note: { default: '' } };
    const source = table(Order.extend({ note: z.string() }), { primaryKey: 'id', fields }) as never;
    const projections = [revenue(gross, { keepRows: true, source })];
    await using next = await open(await filled([revenue()]), projections, { tables: { orders: source }, rebuild });
    await next.store.waitForRebuilds();
    expect([next.rowsOf('revenue'), next.reasons]).toMatchObject([[{ value: 300 }], ['DependencyChanged']]);
  });

  it('by a read-only store with another reader, and by the past of that reader', async () => {
    const log = await filled([revenue()]);
    const source = revenue(gross, { keepRows: true });
    const recomputed = { projectionPast: 'recomputed' };
    await using reader = await open(log, [source, moves(source)], { ...recomputed, readOnly: true });
    expect(reader.reasons).toEqual(['VersionDiffers']);
    await using next = await open(log, [source, moves(source)], recomputed);
    expect(next.rowsOf('moves')).toEqual([{ id: 0, n: 600 }]);
    const past = readAt(next.store, 2, (db) => (Reflect.get(db, 'moves') as typeof db.orders).size);
    await expect(past).rejects.toMatchObject({ reason: 'NotRecomputable' });
  });

  it.each(['blocking', 'online'])('by a %s rebuild of its source, which warns', async (rebuild) => {
    const log = await filled([revenue(), moves(revenue())]);
    const source = revenue(net, { version: 2 });
    await using next = await open(log, [source, moves(source, 2, true)], { rebuild });
    await next.store.waitForRebuilds();
    expect([next.rowsOf('moves'), next.reasons]).toEqual([[{ id: 0, n: 600 }], ['ReaderNotRebuilt']]);
  });
});
