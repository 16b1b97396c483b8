import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import {
  createStore,
  readStale,
  MemoirError,
  table,
  type StoreOptions,
  type ViewOf,
} from '../../../src/entries/index.js';
import { TestRandom } from '../../support/random/test-random.js';

// One test for each known isolation anomaly, then random writes compared with a model, with views held open.
// Transfers between the tables keep the total at 100.

const cash = table(t.strict({ id: t.string, sum: t.number }), { primaryKey: 'id', indexes: { bySum: ['sum'] } });
const debts = table(t.strict({ id: t.string, sum: t.number, by: t.string }), {
  primaryKey: 'id',
  indexes: { byLender: { on: ['by'], unique: true }, bySum: { by: ({ sum }) => [sum] } },
});
const tables = { cash, debts };

/** Errors thrown in subscribers. Without this, a failed `expect` in a subscriber would not fail its test. */
const subscriberErrors: unknown[] = [];
afterEach(() => expect(subscriberErrors.splice(0)).toEqual([]));

function bank(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, clock: () => 1, onError: (error) => subscriberErrors.push(error), ...options });
  store.transact((tx) => {
    tx.cash.insert({ id: 'a', sum: 60 });
    tx.debts.insert({ id: 'b', sum: 40, by: 'bob' });
  });
  const transfer = (amount: number) =>
    store.transact((tx) => {
      tx.cash.update('a', ({ sum, ...rest }) => ({ ...rest, sum: sum - amount }));
      tx.debts.update('b', ({ sum, ...rest }) => ({ ...rest, sum: sum + amount }));
    });
  return { store, transfer };
}
type Db = ViewOf<ReturnType<typeof bank>['store']>;

const rowsOf = (db: Pick<Db, 'cash' | 'debts'>) => [...db.cash.scan('bySum'), ...db.debts.scan('bySum')];
const total = (db: Pick<Db, 'cash' | 'debts'>) => rowsOf(db).reduce((sum, row) => sum + row.sum, 0);
const sums = (db: Pick<Db, 'cash' | 'debts'>) => rowsOf(db).map(({ sum }) => sum);

describe('a store prevents', () => {
  it('dirty reads: uncommitted writes are invisible outside the transaction', () => {
    const { store } = bank();
    const received: unknown[] = [];
    store.changes().subscribe((batch) => received.push(batch));
    store.live(sums).subscribe((value) => received.push(value));
    const seen: unknown[] = [];
    store.transact((tx) => {
      tx.cash.update('a', { sum: 0 });
      tx.cash.insert({ id: 'c', sum: 60 });
      readStale(tx, () => {
        const views = [store.now(), store.asOf(1), store.asOf(store.head)];
        for (const db of views) seen.push(sums(db), db.cash.size, db.cash.get('c'), db.cash.count());
        store.read((db) => seen.push(db.cash.first('bySum')?.sum, db.cash.last()?.id));
        seen.push(
          store.history('cash', 'a').map(({ after }) => after?.sum),
          store.history('cash', 'c'),
          store.head,
        );
        store.live(sums).subscribe((value) => seen.push(value));
      });
    });
    const before = [[60, 40], 1, undefined, 1];
    expect(seen).toEqual([...before, ...before, ...before, 60, 'a', [60], [], 1, [60, 40], [0, 60, 40]]);
    expect(received).toHaveLength(3);
  });

  it('aborted reads: writes that were rolled back are invisible, even in views opened by the body', () => {
    const { store } = bank();
    const received: unknown[] = [];
    store.changes().subscribe((batch) => received.push(batch));
    let opened: Db | undefined;
    const fail = () =>
      store.transact((tx) => {
        tx.debts.delete('b');
        tx.debts.insert({ id: 'z', sum: 40, by: 'bob' });
        opened = store.now();
        tx.debts.update('z', { sum: 1 });
        throw new Error('my error');
      });
    expect(fail).toThrow('my error');
    for (const db of [opened!, store.now(), store.asOf(1)]) {
      expect([sums(db), db.debts.find('byLender', 'bob')?.id, db.debts.get('z')]).toEqual([[60, 40], 'b', undefined]);
    }
    expect([received, store.history('debts', 'z'), store.history('debts', 'b').length]).toEqual([[], [], 1]);
    store.check();
  });

  it('intermediate reads: only the last write to a row in a transaction is visible', () => {
    const { store } = bank();
    const received: unknown[] = [];
    const results: unknown[] = [];
    store.changes().subscribe(({ changes }) => received.push(changes.map(({ after }) => after?.sum)));
    store.live((db) => db.cash.get('a')?.sum).subscribe((sum) => results.push(sum));
    const scans: Iterable<unknown>[] = [];
    store.transact((tx) => {
      for (const sum of [1, 2, 3]) {
        tx.cash.update('a', { sum });
        scans.push(tx.cash.scan()); // each scan starts a new version of the table
      }
    });
    expect([received, results]).toEqual([[[3]], [60, 3]]);
    expect(store.history('cash', 'a').map(({ before, after }) => [before?.sum, after?.sum])).toEqual([
      [undefined, 60],
      [60, 3],
    ]);
    expect(store.diff(1, 2).map(({ before, after }) => [before?.sum, after?.sum])).toEqual([[60, 3]]);
  });

  it('dirty writes: a second transaction cannot start inside the first', () => {
    const { store, transfer } = bank();
    const outcomes: unknown[] = [];
    store.transact((tx) => {
      tx.cash.update('a', { sum: 50 });
      try {
        transfer(5);
      } catch (error) {
        outcomes.push(error instanceof MemoirError && error.code);
      }
      tx.debts.update('b', { sum: 50 });
    });
    expect([outcomes, total(store.now()), store.head]).toEqual([['NestedTransaction'], 100, 2]);
  });

  it('non-repeatable reads: a view returns the same rows after later writes', () => {
    const { store, transfer } = bank();
    const db = store.now();
    const results = () => [
      db.cash.get('a'),
      db.debts.find('byLender', 'bob'),
      db.cash.first('bySum'),
      db.debts.last('bySum'),
    ];
    const before = results();
    for (let i = 0; i < 20; i++) transfer(1);
    store.transact((tx) => [tx.cash.delete('a'), tx.debts.deleteRange()]);
    store.transact((tx) => tx.debts.insert({ id: 'z', sum: 1, by: 'bob' }));
    expect(results()).toEqual(before);
    expect(results()[0]).toBe(before[0]);
  });

  it('phantom reads: a range in a view neither gains nor loses rows', () => {
    const { store } = bank();
    const db = store.now();
    const iterator = db.cash.scan('bySum', { gte: [0] })[Symbol.iterator]();
    store.transact((tx) => {
      for (let i = 0; i < 300; i++) tx.cash.insert({ id: `n${i}`, sum: i });
      tx.cash.delete('a');
    });
    expect([db.cash.size, db.cash.count(), db.cash.count('bySum', { gt: [0] }), db.cash.has('n5')]).toEqual([
      1,
      1,
      1,
      false,
    ]);
    expect([db.cash.last()?.id, db.cash.longestPrefix(['n55']), db.cash.page({ limit: 5 }).rows.length]).toEqual([
      'a',
      undefined,
      1,
    ]);
    expect([iterator.next().value, iterator.next().done]).toEqual([{ id: 'a', sum: 60 }, true]);
  });

  it('lost updates: the second of two writes based on the same offset throws Conflict', async () => {
    const { store } = bank();
    const withdraw = async (amount: number) => {
      const db = store.now();
      const { sum } = db.cash.getOrThrow('a');
      await Promise.resolve();
      return store.transact((tx) => tx.cash.update('a', { sum: sum - amount }), { expect: db.offset });
    };
    const [first, second] = await Promise.allSettled([withdraw(10), withdraw(20)]);
    expect([first.status, second]).toMatchObject(['fulfilled', { status: 'rejected', reason: { code: 'Conflict' } }]);
    expect(store.now().cash.get('a')?.sum).toBe(50);
  });

  it('lost updates by a cursor: a loop that updates the rows it scans visits each row once', () => {
    const { store } = bank();
    store.transact((tx) => {
      for (let i = 0; i < 200; i++) tx.cash.insert({ id: `k${i}`, sum: i % 7 });
      for (const row of tx.cash.scan('bySum')) tx.cash.update(row.id, { sum: row.sum + 3 });
    });
    const expected = 60 + 3 + Array.from({ length: 200 }, (_, i) => (i % 7) + 3).reduce((a, b) => a + b);
    expect([...store.now().cash.scan('bySum')].reduce((sum, row) => sum + row.sum, 0)).toBe(expected);
    store.check();
  });

  it('write skew: two transactions that read the same view cannot break an invariant together', () => {
    const { store } = bank();
    // Invariant: cash and debts are at least 100 together. Each withdrawal alone would preserve it.
    store.transact((tx) => tx.cash.insert({ id: 'spare', sum: 50 }));
    const seen = store.now();
    const take =
      (id: string) =>
      (tx: {
        readonly cash: Pick<Db['cash'], 'getOrThrow'> & { update(id: string, patch: { sum: number }): unknown };
      }) => {
        if (total(seen) - 50 >= 100) tx.cash.update(id, { sum: tx.cash.getOrThrow(id).sum - 50 });
      };
    store.transact(take('spare'), { expect: seen.offset });
    expect(() => store.transact(take('a'), { expect: seen.offset })).toThrow(
      expect.objectContaining({ code: 'Conflict' }),
    );
    expect(total(store.now())).toBe(100);
  });

  it('read skew: all tables of a view show the same offset', () => {
    const { store, transfer } = bank();
    const db = store.now();
    const left = db.cash.getOrThrow('a').sum;
    transfer(25);
    expect(left + db.debts.getOrThrow('b').sum).toBe(100);
    expect(store.read((view) => [view.cash.get('a')?.sum, (transfer(5), view.debts.get('b')?.sum)])).toEqual([35, 65]);
  });

  it('torn states: every callback sees all tables at the same offset', async () => {
    const { store, transfer } = bank();
    const seen: number[] = [];
    const recordTotals = () => seen.push(total(store.now()), store.read(total));
    store.changes().subscribe((batch) => [recordTotals(), seen.push(total(store.asOf(batch.offset)))]);
    store.changes({ tables: ['cash'], where: () => recordTotals() > 0 }).subscribe(recordTotals);
    store.live(total).subscribe((sum) => [seen.push(sum), recordTotals()]);
    store.live((db) => db.debts.size + total(db)).subscribe(recordTotals);
    const waited = store.waitFor(5).then(recordTotals);
    const follower = store.follow({ from: 1 });
    for (let i = 0; i < 4; i++) transfer(i + 1);
    for (let i = 0; i < 5; i++) await follower.next().then(recordTotals);
    await waited;
    expect(seen.length).toBeGreaterThan(30);
    expect(new Set(seen)).toEqual(new Set([100]));
  });

  it('time travel: the offset of new views never decreases', () => {
    const { store, transfer } = bank();
    const offsets: number[] = [];
    store.changes().subscribe(({ offset }) => {
      if (offset < 6) transfer(1);
      offsets.push(store.now().offset);
    });
    transfer(1);
    expect(offsets).toEqual([3, 4, 5, 6, 6]);
  });

  it('reads of the future: asOf(offset) excludes what a subscriber wrote later', () => {
    const { store, transfer } = bank();
    const states: unknown[] = [];
    store.changes().subscribe(({ offset }) => {
      if (offset < 4) transfer(10);
      states.push([offset, store.asOf(offset).cash.get('a')?.sum]);
    });
    transfer(10);
    expect(states).toEqual([
      [2, 50],
      [3, 40],
      [4, 30],
    ]);
  });

  it('stale reads: a committed write is visible to the next transaction and the next view', () => {
    const { store, transfer } = bank();
    for (let i = 1; i <= 5; i++) {
      transfer(1);
      expect([store.now().cash.get('a')?.sum, store.transact((tx) => tx.cash.get('a')?.sum).result]).toEqual([
        60 - i,
        60 - i,
      ]);
    }
  });

  it('resurrected rows: a row that is deleted and inserted again has a separate history', () => {
    const { store } = bank();
    const steps: [string, number][] = [
      ['b', 1],
      ['c', 2],
      ['b', 3],
      ['b', 4],
      ['c', 5],
    ];
    for (const [id, sum] of steps) {
      store.transact((tx) => tx.debts.deleteRange());
      store.transact((tx) => tx.debts.insert({ id, sum, by: 'bob' }));
    }
    const found = Array.from({ length: 11 }, (_, i) => store.asOf(i + 1).debts.find('byLender', 'bob'));
    expect(found.map((row) => (row === undefined ? '-' : row.id + row.sum)).join(' ')).toBe(
      'b40 - b1 - c2 - b3 - b4 - c5',
    );
    expect(store.history('debts', 'b').map(({ after }) => after?.sum)).toEqual([
      40,
      undefined,
      1,
      undefined,
      3,
      undefined,
      4,
      undefined,
    ]);
    store.check();
  });

  it('fractured reads: the scan of a view is not affected by a transaction that is rolled back', () => {
    const { store } = bank();
    store.transact((tx) => {
      for (let i = 0; i < 400; i++) tx.cash.insert({ id: `k${i}`, sum: i });
    });
    const iterator = store.now().cash.scan('bySum', { reverse: true })[Symbol.iterator]();
    const seen = [iterator.next().value?.sum];
    const fail = () =>
      store.transact((tx) => {
        tx.cash.deleteRange('bySum', { gte: [100], lt: [300] });
        for (let i = 0; i < 50; i++) seen.push(iterator.next().value?.sum);
        for (let i = 0; i < 400; i += 3) tx.cash.put({ id: `k${i}`, sum: -i });
        for (let i = 0; i < 50; i++) seen.push(iterator.next().value?.sum);
        throw new Error('undo');
      });
    expect(fail).toThrow('undo');
    for (let step = iterator.next(); step.done !== true; step = iterator.next()) seen.push(step.value.sum);
    const expected = [60, ...Array.from({ length: 400 }, (_, i) => i)].toSorted((a, b) => b - a);
    expect(seen).toEqual(expected);
    store.check();
  });
});

describe('open views', () => {
  type Model = ReadonlyMap<string, number>;
  const idsBySum = (model: Model) =>
    [...model].toSorted(([a, x], [b, y]) => x - y || (a < b ? -1 : 1)).map(([id]) => id);

  /** Checks that every way to read the debts agrees with the model. */
  function expectEqual(db: Db, model: Model): void {
    const ids = idsBySum(model);
    const by = (index: 'bySum', reverse: boolean) => Array.from(db.debts.scan(index, { reverse }), ({ id }) => id);
    const rows = Array.from(db.debts.scan(), ({ id, sum }) => id + sum);
    const found = ids.map((id) => db.debts.find('byLender', `${model.get(id)}`)?.id);
    expect([db.debts.size, db.debts.count(), by('bySum', false), by('bySum', true), rows, found]).toEqual([
      model.size,
      model.size,
      ids,
      ids.toReversed(),
      ids.toSorted().map((id) => `${id}${model.get(id)}`),
      ids,
    ]);
  }

  it.each([
    [1, 'all'],
    [2, { batches: 4, bytes: 900 }],
    [3, { batches: 0 }],
  ] as const)('do not change during random commits and rollbacks (seed %i, keep %j)', (seed, keep) => {
    const random = new TestRandom(seed);
    const { store } = bank({ keep });
    let model: Model = new Map([['b', 40]]);
    store.transact((tx) => tx.debts.update('b', { by: '40' }));
    const held: { readonly db: Db; readonly model: Model }[] = [];
    for (let step = 0; step < 70; step++) {
      const next = new Map(model);
      const rollsBack = random.below(4) === 0;
      try {
        store.transact((tx) => {
          for (let n = random.below(6); n >= 0; n--) {
            const [id, sum] = [`k${random.below(12)}`, random.below(30)];
            if (random.below(3) === 0) expect(tx.debts.delete(id)).toBe(next.delete(id));
            else if ([...next].some(([other, taken]) => taken === sum && other !== id)) {
              expect(() => tx.debts.put({ id, sum, by: `${sum}` })).toThrow(MemoirError);
            } else {
              tx.debts.put({ id, sum, by: `${sum}` });
              next.set(id, sum);
            }
            if (random.below(5) === 0)
              expect(Array.from(tx.debts.scan('bySum'), (row) => row.id)).toEqual(idsBySum(next));
            if (random.below(9) === 0) held.push({ db: store.asOf(store.head), model });
          }
          if (rollsBack) throw new Error('undo');
        });
        model = next;
      } catch (error) {
        expect(error).toEqual(new Error('undo'));
      }
      if (random.below(6) === 0) held.push({ db: store.asOf(store.head), model });
      if (random.below(8) === 0 && held.length > 0) held.splice(random.below(held.length), 1)[0]!.db.close();
      if (step % 35 === 34) for (const { db, model: expected } of held) expectEqual(db, expected);
    }
    for (const { db, model: expected } of held) expectEqual(db, expected);
    expectEqual(store.now(), model);
    store.check();
  });
});
