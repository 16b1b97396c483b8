import { afterEach, describe, expect, it } from 'vitest';

import {
  createStore,
  projection,
  readSnapshot,
  type MemoirError,
  type ProjectOptions,
} from '../../../../src/entries/index.js';
import { base, events, paid, totals, totalsTables } from '../../../support/stores/order-projections.js';

const errors: MemoirError[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const make = (more = {}) =>
  createStore({ tables: base, events, onError: (error) => void errors.push(error as MemoirError), ...more });
type Ledger = ReturnType<typeof make>;
const put = (store: Ledger, n: number, customer = `c${n % 3}`) =>
  store.transact((tx) => void tx.orders.put({ id: `o${n}`, customer, cents: n }));
const fill = (store: Ledger, from: number, to: number) => {
  for (let n = from; n <= to; n++) put(store, n);
};
const pay = (store: Ledger) => store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
/** Cursors that hold history. */
const cursors = (store: Ledger) => store.holders().filter(({ kind }) => kind === 'cursor');
const tick = () => new Promise((resolve) => setImmediate(resolve));
const noRetry: ProjectOptions = { retry: { times: 0 }, parkedMax: 10 };

/** Totals whose `cents` come from `fold`. Batches for which it throws are parked. */
const totalsBy = (fold: (id: string) => number, from: 'log' | 'rows' = 'log') =>
  projection({
    name: 'totals',
    from,
    sources: base,
    tables: totalsTables,
    on: {
      changes: {
        orders: (tx, { after }) => {
          tx.totals.put({ customer: after!.id, cents: fold(after!.id), orders: 1 });
        },
      },
    },
  });

const failing = (ids: ReadonlySet<string>) =>
  totalsBy((id) => {
    if (ids.has(id)) throw new Error(`not ${id}`);
    return 1;
  });

describe('a projection of a store with short retention', () => {
  it('is built from rows while retention drops batches', async () => {
    const store = make({ keep: { batches: 2 } });
    store.transact((tx) => {
      for (let n = 1; n <= 3000; n++) tx.orders.put({ id: `o${n}`, customer: `c${n % 50}`, cents: 1 });
    });
    const progress = { isDone: false };
    const projecting = store.project(totals()).finally(() => (progress.isDone = true));
    for (let n = 1; !progress.isDone; n += 10) {
      if (n < 5000) fill(store, n, n + 9);
      await tick();
    }
    const follower = await projecting;
    await follower.waitFor(store.head);
    const sum = [...store.now().orders.scan()].reduce((all, { cents }) => all + cents, 0);
    expect([...follower.now().totals.scan()].reduce((all, { cents }) => all + cents, 0)).toBe(sum);
    follower.check();
    follower.close();
    expect(cursors(store)).toEqual([]);
  });

  it('holds the log until it has caught up', async () => {
    const store = make({ keep: { batches: 100 } });
    for (let n = 1; n <= 100; n++) pay(store);
    const projecting = store.project(paid(), { batches: 10 });
    for (let n = 1; n <= 200; n++) {
      pay(store);
      if (n % 20 === 0) await tick();
    }
    const follower = await projecting;
    await follower.waitFor(300);
    expect([follower.failure, follower.read(paid().read).cents]).toEqual([undefined, 300]);
    // After it has caught up, retention does not wait for it any more.
    while (cursors(store).length > 0) await tick();
    pay(store);
    expect(store.retainedFrom).toBe(202);
    follower.close();
  });
});

describe('a parked batch', () => {
  it('remains parked when a later batch is replayed', async () => {
    const store = make();
    const bad = new Set(['o1', 'o3']);
    const follower = await store.project(failing(bad), noRetry);
    fill(store, 1, 4);
    await follower.waitFor(4);
    expect(follower.parked.map(({ offset }) => offset)).toEqual([1, 3]);
    bad.clear();
    await follower.replay(3);
    await follower.waitFor(4);
    expect(follower.parked.map(({ offset }) => offset)).toEqual([1]);
    expect([...follower.now().totals.scan()].map(({ customer }) => customer)).toEqual(['o2', 'o3', 'o4']);
    expect(errors.splice(0)).toHaveLength(2);
    follower.close();
  });

  it('is saved in snapshots', async () => {
    const store = make();
    const first = await store.project(failing(new Set(['o2', 'o11'])), noRetry);
    fill(store, 1, 12);
    await first.waitFor(12);
    const image = await readSnapshot(await first.snapshot().toBytes());
    first.close();
    const again = await store.project(failing(new Set(['o13'])), { ...noRetry, snapshot: image });
    put(store, 13);
    await again.waitFor(13);
    expect(again.parked.map(({ offset, error }) => [offset, error.code, error.projection])).toEqual([
      [2, 'ProjectionFailed', 'totals'],
      [11, 'ProjectionFailed', 'totals'],
      [13, 'ProjectionFailed', 'totals'],
    ]);
    expect(again.now().totals.size).toBe(10);
    await expect(again.replay(3)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await again.replay(13, failing(new Set()));
    await again.waitFor(13);
    expect(again.parked.map(({ offset }) => offset)).toEqual([2, 11]);
    // The snapshot does not have the state before offset 2, so the projection is rebuilt.
    await again.replay(2);
    await again.waitFor(13);
    expect([again.parked, again.now().totals.size]).toEqual([[], 13]);
    again.check();
    again.close();
    expect(errors.splice(0)).toHaveLength(3);
  });

  it('is not retried if its fold is impure', async () => {
    const store = make();
    let calls = 0;
    const follower = await store.project(
      totalsBy((id) => {
        calls++;
        return id === 'o1' ? crypto.randomUUID().length : 1;
      }),
      { parkedMax: 1 },
    );
    fill(store, 1, 2);
    await follower.waitFor(2);
    expect(follower.parked).toMatchObject([{ offset: 1, error: { code: 'ImpureFold', projection: 'totals' } }]);
    expect([calls, follower.failure, follower.now().totals.size]).toEqual([2, undefined, 1]);
    expect(errors.splice(0)).toHaveLength(1);
    follower.close();
  });

  it.each([
    [Number.NaN, 'OffsetInvalid'],
    ['x', 'OffsetInvalid'],
    [1.5, 'OffsetInvalid'],
    [-1, 'OffsetInvalid'],
    [0, 'OffsetCompacted'],
    [99, 'OffsetInFuture'],
  ])('cannot be replayed from offset %j', async (offset, code) => {
    const store = make();
    fill(store, 1, 3);
    const follower = await store.project(totals());
    await expect(follower.replay(offset as number)).rejects.toMatchObject({ code });
    expect([follower.head, follower.failure]).toEqual([3, undefined]);
    follower.close();
    await expect(follower.replay(3)).rejects.toMatchObject({ code: 'StoreClosed' });
  });
});

describe('a projection whose source is restored or closed', () => {
  it('follows two restores in a row', async () => {
    const store = make();
    fill(store, 1, 3000);
    const image = await readSnapshot(await store.snapshot().toBytes());
    const follower = await store.project(totals());
    await store.restore(image);
    await tick();
    await store.restore(image);
    put(store, 3001);
    await follower.waitFor(3001);
    expect([follower.failure, follower.lineage, follower.now().orders.size]).toEqual([undefined, store.lineage, 3001]);
    follower.check();
    follower.close();
    expect(cursors(store)).toEqual([]);
  });

  it('keeps the new folds of a replay across two restores in a row', async () => {
    const store = make();
    fill(store, 1, 3000);
    const image = await readSnapshot(await store.snapshot().toBytes());
    const follower = await store.project(totalsBy(() => 1, 'rows'));
    await store.restore(image);
    const replayed = follower.replay(
      3000,
      totalsBy(() => 2, 'rows'),
    );
    await tick();
    await store.restore(image);
    put(store, 3001);
    await replayed;
    await follower.waitFor(3001);
    expect(new Set([...follower.now().totals.scan()].map(({ cents }) => cents))).toEqual(new Set([2]));
    expect([follower.lineage, follower.now().totals.size]).toEqual([store.lineage, 3001]);
    follower.close();
  });

  it('fails if it cannot be rebuilt after a restore, even if a replay was requested', async () => {
    const store = make();
    fill(store, 1, 3);
    const other = make();
    fill(other, 11, 13);
    const image = await readSnapshot(await other.snapshot().toBytes());
    const follower = await store.project(totalsBy(() => 1));
    await store.restore(image);
    await expect(follower.replay(3)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    for (let n = 0; n < 5; n++) await tick();
    // Its rows are of the replaced log.
    expect(follower.failure).toMatchObject({ code: 'OffsetCompacted' });
    expect(errors.splice(0)).toHaveLength(1);
  });

  it('rejects times before its oldest state after a replay', async () => {
    const store = make({ clock: () => 1000 });
    fill(store, 1, 3);
    const follower = await store.project(totals());
    store.compact(4);
    put(store, 4);
    await follower.waitFor(4);
    await follower.replay(4);
    await expect(follower.asOf(new Date(999))).rejects.toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    follower.close();
  });

  it.each([
    ['restored', (store: Ledger, image: never) => store.restore(image), 'WaitAborted'],
    ['closed', (store: Ledger) => store.close(), 'StoreClosed'],
  ])('aborts loading its snapshot if the source is %s', async (_, change, code) => {
    const store = make();
    put(store, 1);
    const image = await readSnapshot(await store.snapshot().toBytes());
    // Enough rows to be loaded in several slices on any machine.
    fill(store, 2, 60_000);
    const first = await store.project(totals());
    const checkpoint = await readSnapshot(await first.snapshot().toBytes());
    first.close();
    const loading = store.project(totals(), { snapshot: checkpoint });
    const rejected = expect(loading).rejects.toMatchObject({ code });
    await change(store, image as never);
    await rejected;
    expect(store.stats().subscribers).toEqual([]);
    expect(cursors(store)).toEqual([]);
  });

  it('rejects a snapshot that is ahead of the source', async () => {
    const store = make();
    put(store, 1);
    const { lineage } = store;
    const image = await readSnapshot(await store.snapshot().toBytes());
    put(store, 2);
    const follower = await store.project(totals());
    const checkpoint = await readSnapshot(await follower.snapshot().toBytes());
    follower.close();
    await store.restore(image, { lineage });
    await expect(store.project(totals(), { snapshot: checkpoint })).rejects.toMatchObject({ code: 'OffsetInFuture' });
  });
});

describe('a projection beside a store', () => {
  it('can have a table with the same name as one of the store', async () => {
    const store = createStore({ tables: { ...base, totals: base.orders } });
    store.transact((tx) => void tx.orders.put({ id: 'o1', customer: 'c', cents: 5 }));
    const follower = await store.project(totals(), noRetry);
    await follower.waitFor(1);
    const found = () => [...(follower.now().totals as { scan(): Iterable<unknown> }).scan()];
    expect([follower.parked, found()]).toEqual([[], [{ customer: 'c', cents: 5, orders: 1 }]]);
    const image = await readSnapshot(await follower.snapshot().toBytes());
    follower.close();
    const again = await store.project(totals(), { ...noRetry, snapshot: image });
    store.transact((tx) => void tx.orders.put({ id: 'o2', customer: 'c', cents: 5 }));
    await again.waitFor(2);
    expect([again.parked, again.now().totals.get('c')]).toEqual([[], { customer: 'c', cents: 10, orders: 2 }]);
    again.check();
    again.close();
  });

  it('cannot write to the store from a fold', async () => {
    const late: { store?: Ledger } = {};
    const writing = totalsBy((id) => {
      if (id === 'o2') pay(late.store!);
      return 1;
    });
    const store = make();
    late.store = store;
    const follower = await store.project(writing, noRetry);
    fill(store, 1, 3);
    await follower.waitFor(3);
    const cause = { code: 'NestedTransaction' };
    expect(follower.parked).toMatchObject([{ offset: 2, error: { code: 'ProjectionFailed', cause } }]);
    follower.close();
    expect(errors.splice(0)).toHaveLength(1);
    expect(store.head).toBe(3);
  });

  it.each(['log', 'rows'] as const)('cannot write to the store in a rebuild from %s', async (from) => {
    const version = (number: number, fold: (id: string) => void) =>
      projection({
        name: 'totals',
        version: number,
        from,
        sources: base,
        tables: totalsTables,
        on: { changes: { orders: (_, { after }) => fold(after!.id) } },
      });
    const store = createStore({
      tables: base,
      events,
      projections: [version(1, () => {})],
    });
    for (let n = 1; n <= 3; n++) store.transact((tx) => void tx.orders.put({ id: `o${n}`, customer: 'c', cents: n }));
    const writing = version(2, () => void store.transact((tx) => tx.emit('Paid', { customer: 'c', cents: 1 })));
    await expect(store.rebuild(writing)).rejects.toMatchObject({
      code: 'ProjectionFailed',
      cause: { code: 'NestedTransaction' },
    });
    expect(store.head).toBe(3);
  });
});
