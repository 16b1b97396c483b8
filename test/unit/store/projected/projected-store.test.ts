import { afterEach, describe, expect, it } from 'vitest';

import { createStore, projection, readSnapshot, type MemoirError } from '../../../../src/entries/index.js';
import { base, debts, events, paid, totals, totalsTables } from '../../../support/stores/order-projections.js';

const errors: MemoirError[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const make = (more = {}) =>
  createStore({ tables: base, events, onError: (error) => void errors.push(error as MemoirError), ...more });
type Ledger = ReturnType<typeof make>;
const put = (store: Ledger, n: number, customer = `c${n % 3}`) =>
  store.transact((tx) => void tx.orders.put({ id: `o${n}`, customer, cents: n }));
const tick = () => new Promise((resolve) => setImmediate(resolve));
const quick = { retry: { times: 2, firstMs: 1 }, parkedMax: 10 };

describe('a projected store', () => {
  it('has its own tables and those of the source, at its own offset', async () => {
    const store = make();
    for (let n = 1; n <= 10; n++) put(store, n);
    const follower = await store.project(totals(), { batches: 2 });
    const offsets: number[] = [];
    follower.changes({ tables: ['totals'] }).subscribe(({ offset }) => offsets.push(offset));
    expect(follower.lag).toBe(store.head - follower.head);
    expect(store.stats().subscribers).toContainEqual(expect.objectContaining({ kind: 'project', label: 'totals' }));
    put(store, 11);
    put(store, 12);
    await follower.waitFor(12);
    expect(follower.lag).toBe(0);
    expect(offsets).toEqual([11, 12]);
    const view = follower.now();
    expect([view.offset, view.orders.size, view.totals.get('c0')]).toEqual([
      12,
      12,
      { customer: 'c0', cents: 30, orders: 4 },
    ]);
    expect((await follower.asOf(11)).totals.get('c0')?.cents).toBe(18);
    expect(await follower.batch(12)).toMatchObject({ offset: 12, at: store.batch(12).at });
    expect(store.now()).not.toHaveProperty('totals');
    follower.check();
    follower.close();
    put(store, 13);
    await tick();
    expect(follower.head).toBe(12);
    expect(store.stats().subscribers).toEqual([]);
  });

  it('parks a batch that it cannot fold, and folds it in a replay with corrected folds', async () => {
    const store = make();
    const follower = await store.project(totals(), quick);
    put(store, 1);
    put(store, 2, 'poison');
    put(store, 3);
    await follower.waitFor(3);
    expect(follower.parked).toEqual([
      { offset: 2, error: expect.objectContaining({ code: 'ProjectionFailed' }) as Error },
    ]);
    expect(errors.splice(0)).toHaveLength(1);
    expect([...follower.now().totals.scan()].map(({ customer }) => customer)).toEqual(['c0', 'c1']);
    expect(follower.now().orders.size).toBe(3);

    const markers: unknown[] = [];
    follower.changes({ markers: true }).subscribe((item) => 'marker' in item && markers.push(item.marker));
    const { on: _, ...withoutFolds } = { ...totals(), on: undefined };
    await expect(follower.replay(2, withoutFolds as never)).rejects.toMatchObject({ code: 'DefinitionInvalid' });
    const corrected = projection({
      name: 'totals',
      sources: base,
      tables: totalsTables,
      on: {
        changes: { orders: (tx, { after }) => void tx.totals.put({ customer: after!.customer, cents: 1, orders: 1 }) },
      },
    });
    const messages: string[] = [];
    follower.changes().subscribe({ error: ({ message }: MemoirError) => void messages.push(message) });
    await follower.replay(2, corrected);
    await follower.waitFor(3);
    expect(follower.parked).toEqual([]);
    expect(follower.now().totals.has('poison')).toBe(true);
    expect(follower.now().totals.get('c1')?.cents).toBe(1);
    expect(markers).toContain('reset');
    expect(messages).toEqual([expect.stringMatching(/^the log .* was reset to batch 1;/)]);
    expect(follower.check({ report: true }).skipped).toContainEqual(expect.objectContaining({ reason: 'Stale' }));
    follower.close();
  });

  it('retries a fold that fails temporarily', async () => {
    const store = make();
    let failures = 2;
    const flaky = projection({
      name: 'totals',
      sources: base,
      tables: totalsTables,
      on: {
        changes: {
          orders(tx, { after }) {
            if (failures-- > 0) throw new Error('not yet');
            tx.totals.put({ customer: after!.customer, cents: 1, orders: 1 });
          },
        },
      },
    });
    const follower = await store.project(flaky, quick);
    put(store, 1);
    await follower.waitFor(1);
    expect([follower.parked, follower.now().totals.size]).toEqual([[], 1]);
    follower.close();
  });

  it('continues from its own snapshot if version and log match', async () => {
    const store = make();
    for (let n = 1; n <= 5; n++) put(store, n);
    const first = await store.project(paid());
    await first.waitFor(5);
    const image = await readSnapshot(await first.snapshot().toBytes());
    first.close();
    store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 5 }));
    store.compact(6);
    await expect(store.project(paid())).rejects.toMatchObject({ code: 'OffsetCompacted' });
    const second = await store.project(paid(), { snapshot: image });
    await second.waitFor(6);
    expect(second.read(paid().read).cents).toBe(5);
    second.close();
    await expect(store.project(paid(2), { snapshot: image })).rejects.toMatchObject({ code: 'ProjectionStale' });
    await expect(make().project(paid(), { snapshot: image })).rejects.toMatchObject({ code: 'LineageChanged' });
    await expect(store.project(paid(), { snapshot: {} as never })).rejects.toMatchObject({ code: 'OptionInvalid' });
    await expect(store.project(debts())).rejects.toMatchObject({ code: 'DefinitionInvalid' });
  });

  it('is rebuilt if the source is restored or compacted too early, if it can be built from rows', async () => {
    const store = make();
    for (let n = 1; n <= 5; n++) put(store, n);
    const image = await readSnapshot(await store.snapshot().toBytes());
    const [rows, log] = [await store.project(totals()), await store.project(paid())];
    put(store, 6);
    await rows.waitFor(6);
    await store.restore(image);
    put(store, 7);
    await rows.waitFor(6);
    await expect(log.waitFor(6)).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(rows.lineage).toBe(store.lineage);
    expect(rows.now().totals.get('c1')).toEqual({ customer: 'c1', cents: 12, orders: 3 });
    expect(log.failure).toMatchObject({ code: 'OffsetCompacted' });
    expect(errors.splice(0)).toHaveLength(1);
    for (let n = 8; n <= 20; n++) put(store, n);
    store.compact(18);
    put(store, 21);
    await rows.waitFor(20);
    expect(rows.now().orders.size).toBe(20);
    rows.check();
    rows.close();
  });

  it('is not up to date after a restore of the source until it has been built again', async () => {
    const store = make();
    const empty = await store.snapshot().toBytes();
    using follower = await store.project(totals());
    await follower.waitFor(put(store, 1).offset);
    const lags: number[] = [];
    const waits: Promise<unknown>[] = [];
    store.changes({ markers: true }).subscribe((item) => {
      if (!('marker' in item) || item.marker !== 'reset') return;
      lags.push(follower.lag);
      waits.push(
        follower.waitFor(0).then(() => follower.now().totals.size),
        follower.waitFor(0, { signal: AbortSignal.abort() }).catch(({ code }: MemoirError) => code),
      );
    });
    await store.restore(empty);
    expect([lags, await Promise.all(waits), follower.lag]).toEqual([[1], [0, 'WaitAborted'], 0]);
  });

  it('holds the batches that it has not folded yet, if the option hold is set', async () => {
    const store = make({ keep: { batches: 2 } });
    const [held, free] = [await store.project(paid(), { hold: true }), await store.project(paid())];
    for (let n = 1; n <= 20; n++) put(store, n);
    expect(store.retainedFrom).toBe(1);
    await Promise.all([held.waitFor(20), free.waitFor(20)]);
    expect([held.failure, free.head]).toEqual([undefined, 20]);
    held.close();
    put(store, 21);
    expect(store.retainedFrom).toBe(20);
    free.close();
    store.close();
  });

  it.each([[{ batches: 'x' }], [{ retry: 3 }], [{ retry: { times: -1 } }], [{ from: 1 }], [{ keep: {} }]])(
    'rejects the options %j',
    async (options) => {
      await expect(make().project(totals(), options as never)).rejects.toMatchObject({
        code: expect.stringMatching(/OptionInvalid|DefinitionInvalid/) as string,
      });
    },
  );
});
