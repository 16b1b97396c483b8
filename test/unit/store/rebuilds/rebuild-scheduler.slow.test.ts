import * as t from 'io-ts';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';

import { groupBy, sum } from '../../../../src/entries/folds.js';
import { openStore, table, valueProjection, type Projection } from '../../../../src/entries/index.js';
import { sharedLog, type SharedLogOptions } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const TAKEOVER_MS = 120;

const orders = table(t.strict({ id: t.string, shop: t.string, n: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { orders, notes };

/** The sum of all orders, times the version. */
const total = (version: number, name = 'total') =>
  valueProjection({
    name: name as 'total',
    version,
    sources: { orders },
    value: t.number,
    initial: 0,
    on: { changes: { orders: (all, { after }) => all + version * after!.n } },
  });

const doubled = (source: ReturnType<typeof total>) =>
  valueProjection({
    name: 'doubled',
    version: 1,
    sources: source.tables,
    value: t.number,
    initial: 0,
    on: { changes: { total: (_, { after }) => 2 * after!.value } },
  });

type Where = (order: { readonly id: string; readonly shop: string; readonly n: number }) => boolean;
const byShop = (where: Where, name = 'total') =>
  groupBy({ name, of: { orders }, by: 'shop', where, measures: { value: sum('n') } });

const errors: unknown[] = [];
const onError = (error: unknown) => void errors.push(error);
const base = { tables, projectionPast: 'recorded', onError } as const;
afterEach(() => expect(errors.splice(0)).toEqual([]));

function newLog(options: Partial<SharedLogOptions> = {}) {
  const medium = new BlockMedium();
  const settings = { name: 'test', writers: 'many', takeoverMs: TAKEOVER_MS, ...options } as const;
  return sharedLog(() => Promise.resolve(medium.open()), settings);
}

async function open(log: ReturnType<typeof newLog>, projections: readonly Projection[], options = {}) {
  const store = await openStore({ ...base, projections: projections as [], log, retain: 'all', ...options });
  onTestFinished(() => store.close());
  return store;
}

async function follow(log: ReturnType<typeof newLog>, projections: readonly Projection[]) {
  const store = await openStore({ ...base, projections: projections as [], log, readOnly: true });
  onTestFinished(() => store.close());
  return store;
}

type Store = Awaited<ReturnType<typeof open>>;
type Values = Record<string, { scan(): Iterable<{ readonly value: number }> }>;

let lastId = 0;
const order = (store: Store, n = 1) => store.transact((tx) => tx.orders.insert({ id: `${++lastId}`, shop: 's', n }));

/** The value of a projection in a view or transaction, or the code of the error. */
function valueIn(db: object, name = 'total'): unknown {
  try {
    return [...(db as Values)[name]!.scan()][0]?.value;
  } catch (error) {
    return (error as { code: string }).code;
  }
}

const valueOf = (store: Pick<Store, 'now'>, name?: string) => valueIn(store.now(), name);

async function expectNoMoreBatches(store: Store) {
  await platform.wait(2 * TAKEOVER_MS);
  const { head } = store;
  await platform.wait(3 * TAKEOVER_MS);
  expect(store.head).toBe(head);
}

/** An older and a newer process, after the first order. */
async function overlap(older: readonly Projection[], newer: readonly Projection[], options = {}) {
  const log = newLog(options);
  const first = await open(log, older);
  await order(first);
  const second = await open(log, newer);
  await first.sync();
  return [first, second, log] as const;
}

describe('processes that all write, with two versions of a projection', () => {
  it('serve only the version that was built last, and rebuild it after a write of the other one', async () => {
    const [older, newer] = await overlap([total(1)], [total(100)]);
    expect([valueOf(older), valueOf(newer), valueIn(await newer.asOf(1))]).toEqual(['ProjectionStale', 100, 1]);
    const { offset } = await order(older);
    await newer.waitFor(offset);
    await expect.poll(() => valueOf(newer)).toBe(200);
    expect(valueIn(await newer.asOf(offset))).toBe('ProjectionStale');
    await order(newer);
    await expectNoMoreBatches(newer);
    expect([valueOf(older), valueOf(newer)]).toEqual(['ProjectionStale', 300]);
    newer.check();
  });

  it('do not let a transaction read the rows of the other version', async () => {
    const [older, newer] = await overlap([total(1)], [total(100)]);
    expect((await older.transact((tx) => valueIn(tx))).result).toBe('ProjectionStale');
    expect((await newer.transact((tx) => valueIn(tx))).result).toBe(100);
  });

  it('give a live query no value of the other version', async () => {
    const log = newLog();
    const older = await open(log, [total(1)]);
    await order(older);
    const seen: unknown[] = [];
    const live = older.live((db) => total(1).read(db as never));
    live.subscribe({ next: (value) => seen.push(value), error: ({ code }) => seen.push(code) });
    await open(log, [total(100)]);
    await older.sync();
    expect(seen).toEqual([1, 'ProjectionStale']);
  });

  it('go back to the older version when the newer one has gone', async () => {
    const [older, newer] = await overlap([total(1)], [total(100)]);
    await newer.close();
    await order(older);
    await expect.poll(() => valueOf(older)).toBe(2);
    await order(older);
    expect(valueOf(older)).toBe(3);
  });

  it('agree on one version if both have opened an empty log', async () => {
    const log = newLog();
    const [one, two] = [await open(log, [total(1)]), await open(log, [total(100)])];
    await order(one);
    await order(two);
    await expectNoMoreBatches(one);
    expect(['2,ProjectionStale', 'ProjectionStale,200']).toContain([valueOf(one), valueOf(two)].join());
  });

  it('count each batch once while both write without a pause', async () => {
    const [older, newer] = await overlap([total(1)], [total(100)], { takeoverMs: 600 });
    const end = platform.elapsed() + 500;
    const write = async (store: Store) => {
      while (platform.elapsed() < end) {
        await Promise.all([order(store), order(store), platform.wait(1)]);
        expect(['ProjectionStale', 100 * newer.now().orders.size]).toContain(valueOf(newer));
      }
    };
    await Promise.all([write(older), write(newer), write(newer)]);
    await newer.sync();
    await expect.poll(() => valueOf(newer), { timeout: 5000 }).toBe(100 * newer.now().orders.size);
  });

  it('treat a projection that reads it in the same way', async () => {
    const [one, hundred] = [total(1), total(100)];
    const [older, newer] = await overlap([one, doubled(one)], [hundred, doubled(hundred)]);
    expect([valueOf(older, 'doubled'), valueOf(newer, 'doubled')]).toEqual(['ProjectionStale', 200]);
    await order(older);
    await expect.poll(() => valueOf(newer, 'doubled')).toBe(400);
    await expectNoMoreBatches(newer);
    await newer.close();
    await expect.poll(() => valueOf(older, 'doubled')).toBe(4);
  });

  it('mark the projection as stale in a way that survives a snapshot', async () => {
    const [older, newer, log] = await overlap([total(1)], [total(100)], { takeoverMs: 60_000 });
    await newer.close();
    await order(older);
    await older.saveSnapshot();
    await older.close();
    expect(valueOf(await follow(log, [total(100)]))).toBe('ProjectionStale');
    expect(valueOf(await open(log, [total(100)]))).toBe(200);
  });

  it('show a read-only store only its own version', async () => {
    const [older, , log] = await overlap([total(1)], [total(100)]);
    const [before, after] = [await follow(log, [total(1)]), await follow(log, [total(100)])];
    expect([valueOf(before), valueOf(after)]).toEqual(['ProjectionStale', 100]);
    const { offset } = await order(older);
    await expect.poll(() => valueOf(after)).toBe(200);
    expect([valueOf(before), valueIn(await after.asOf(offset))]).toEqual(['ProjectionStale', 'ProjectionStale']);
  });
});

describe('processes that all write, of which one lacks a projection', () => {
  it('rebuild the projection after each write of the process that lacks it', async () => {
    const [older, newer] = await overlap([], [total(1)]);
    for (const expected of [2, 3]) {
      const { offset } = await order(older);
      await expect.poll(() => valueOf(newer)).toBe(expected);
      expect(valueIn(await newer.asOf(offset))).toBe('ProjectionStale');
    }
  });

  it("do not trigger each other's rebuilds forever if each lacks a projection of the other", async () => {
    const [older, newer, log] = await overlap([total(1)], [total(100, 'renamed')]);
    await order(older);
    await order(newer);
    await expect.poll(() => [valueOf(older), valueOf(newer, 'renamed')]).toEqual([3, 300]);
    await expectNoMoreBatches(newer);
    expect([valueOf(older), valueOf(newer, 'renamed')]).toEqual([3, 300]);
    expect(valueOf(await follow(log, [total(1)]))).toBe(3);
    expect(valueOf(await follow(log, [total(100, 'renamed')]), 'renamed')).toBe(300);
  });
});

describe('processes that all write, with other dependencies of a projection', () => {
  it('both serve it while their callbacks give the same rows', async () => {
    const [older, newer] = await overlap([byShop(({ n }) => n > 0)], [byShop((row) => row.n > 0)]);
    await order(older);
    await order(newer);
    await expectNoMoreBatches(newer);
    expect([valueOf(older), valueOf(newer)]).toEqual([3, 3]);
  });

  it('serve it only in the newer process once a rebuild has shown a difference', async () => {
    const [older, newer] = await overlap([byShop(({ n }) => n > 0)], [byShop(({ n }) => n < 10)]);
    await order(older, 50);
    await expect.poll(() => valueOf(older)).toBe('ProjectionStale');
    await order(older, 2);
    await expect.poll(() => valueOf(newer)).toBe(3);
    await older.sync();
    expect(valueOf(older)).toBe('ProjectionStale');
    await newer.close();
    await expect.poll(() => valueOf(older)).toBe(53);
  });

  it('do not mix projection rows that were computed with different groupBy options', async () => {
    const byId = groupBy({ name: 'total', of: { orders }, by: 'shop', measures: { value: sum('n'), n: sum('n') } });
    const [older, newer] = await overlap([byShop(() => true)], [byId]);
    await order(older);
    expect(valueOf(older)).toBe('ProjectionStale');
    await expect.poll(() => valueOf(newer)).toBe(2);
  });
});

describe('a projection of a log whose first batches are gone', () => {
  async function compacted(projections: readonly Projection[]) {
    const log = newLog();
    const options = { keep: { batches: 20 }, retain: { batches: 20 } };
    const store = await open(log, projections, options);
    return { log, store, options };
  }

  async function dropFirstBatches(store: Store) {
    for (let i = 1; i <= 60; i++) {
      await store.transact((tx) => tx.notes.put({ id: `${i}` }));
      if (i % 10 === 0) await store.saveSnapshot();
    }
    await expect.poll(() => store.retainedFrom).toBeGreaterThan(1);
  }

  it('continues from its last state after the writes of a process without it', async () => {
    const { log, store, options } = await compacted([total(1)]);
    await order(store);
    await dropFirstBatches(store);
    const older = await open(log, [], options);
    for (const expected of [2, 3]) {
      await order(older);
      await expect.poll(() => valueOf(store)).toBe(expected);
    }
  });

  it('stays stale if another version has replaced it, which is reported once', async () => {
    const { log, store, options } = await compacted([total(1)]);
    await order(store);
    const newer = await open(log, [total(100)], options);
    await dropFirstBatches(newer);
    await newer.close();
    await expect.poll(() => errors.length).toBe(1);
    await order(store);
    await expectNoMoreBatches(store);
    expect([valueOf(store), errors.splice(0)]).toMatchObject([
      'ProjectionStale',
      [{ projection: 'total', cause: { code: 'OffsetCompacted' } }],
    ]);
  });
});

describe('one writer and a reader with two versions of a projection', () => {
  it('serve the version of the writer, also after a takeover', async () => {
    const [one, hundred] = [total(1), total(100)];
    const log = newLog({ writers: 'one' });
    const first = await open(log, [one, doubled(one)]);
    await order(first);
    const newer = await open(log, [hundred, doubled(hundred)]);
    await order(first);
    await newer.sync();
    expect([valueOf(first), valueOf(newer), valueOf(newer, 'doubled')]).toEqual([
      2,
      'ProjectionStale',
      'ProjectionStale',
    ]);
    await first.close();
    await expect.poll(() => newer.role).toBe('writer');
    const older = await open(log, [one, doubled(one)]);
    await order(newer);
    expect([valueOf(older), valueOf(newer), valueOf(newer, 'doubled')]).toEqual(['ProjectionStale', 300, 600]);
    await newer.close();
    await expect.poll(() => older.role).toBe('writer');
    expect([valueOf(older), valueOf(older, 'doubled')]).toEqual([3, 6]);
  });
});
