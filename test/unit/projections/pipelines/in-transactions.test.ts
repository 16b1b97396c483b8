import { createStore, projection, readSnapshot, type MemoirError } from 'memoir';
import { groupBy, count, pipeline, put } from 'memoir/folds';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { errorOf } from '../../../support/assertions/thrown-errors.js';
import {
  counted,
  events,
  keyed,
  payments,
  paymentStore,
  restartSearch,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

type Payment = { user: string; sum: number };

/** Stores the payments that an operator lets through. */
const through =
  (operator: rx.MonoTypeOperatorFunction<Payment>): Pipe =>
  (input) =>
    payments(input).pipe(
      operator,
      rx.map((payment) => put(input.saved.totals, payment)),
    );

const failAt13 = rx.tap<Payment>(({ sum }) => {
  if (sum === 13) throw new Error('unlucky');
});

describe('a pipeline in `projections`', () => {
  function setUp(pipe: Pipe) {
    const { definition, subscriptions } = counted(pipe);
    return { ...paymentStore({ projections: [definition] }), definition, subscriptions };
  }

  it.each(Object.entries({ keyed, seeded }))('writes in the same batch, and supports asOf: %s', (_, pipe) => {
    const { store, pay, errors, subscriptions } = setUp(pipe);
    pay('ada', 1, 2);
    pay('ada', 4);
    expect(store.batch(2).changes).toMatchObject([{ table: 'totals', before: { sum: 3 }, after: { sum: 7 } }]);
    expect(store.asOf(1).totals.get('ada')?.sum).toBe(3);
    store.check();
    expect([errors, subscriptions.open]).toEqual([[], 1]);
    store.close();
    expect(subscriptions.open).toBe(0);
  });

  it('continues from a snapshot of the store, without a rebuild', async () => {
    const { store, pay } = setUp(seeded);
    pay('ada', 3);
    const next = setUp(seeded);
    await next.store.restore(await readSnapshot(await store.snapshot().toBytes()));
    expect(next.subscriptions.started).toBe(0);
    next.pay('ada', 4);
    expect(next.store.now().totals.get('ada')?.sum).toBe(7);
  });

  it('fails only the transaction in which it throws', () => {
    const { store, pay, errors, subscriptions } = setUp(through(failAt13));
    expect(() => pay('ada', 1, 13)).toThrow('totals cannot fold the event Paid in batch 1: unlucky');
    expect(subscriptions.open).toBe(0);
    expect(pay('bob', 2)).toBe(1);
    expect([[...store.now().totals.scan()], errors]).toEqual([[{ user: 'bob', sum: 2 }], []]);
  });

  it.each<[string, rx.MonoTypeOperatorFunction<Payment>, string]>([
    ['a promise', rx.concatMap((payment) => Promise.resolve(payment)), 'did not complete when its input did'],
    ['another Observable', rx.delayWhen(() => new rx.Subject()), 'did not complete when its input did'],
    ['a timer', rx.debounceTime(1), 'the pipeline totals used'],
    ['reduce', rx.reduce((_, payment) => payment), 'called put after the last input'],
    ['a full buffer', rx.pipe(rx.bufferCount(2), rx.mergeAll()), 'called put after the last input'],
    ['a repetition', rx.repeat(), 'subscribed to its input after the last input'],
  ])('fails a transaction whose writes wait for %s', (_, operator, message) => {
    const { store, pay, subscriptions } = setUp(through(operator));
    expect(() => pay('ada', 1)).toThrow(message);
    expect([store.head, subscriptions.open]).toEqual([0, 0]);
  });

  it('reports a write after its batch, and commits the next one', () => {
    let late = (): unknown => undefined;
    const { store, pay, errors } = setUp((input) => {
      late = () => put(input.saved.totals, { user: 'late', sum: 1 });
      return keyed(input);
    });
    pay('ada', 1);
    late();
    pay('ada', 2);
    expect(errors).toMatchObject([{ code: 'ProjectionFailed', projection: 'totals', offset: 1 }]);
    expect([...store.now().totals.scan()]).toEqual([{ user: 'ada', sum: 3 }]);
  });

  it.each<[string, Pipe]>([
    ['scan', unseeded],
    ['pairwise', through(rx.pipe(rx.pairwise(), rx.mergeAll()))],
    ['take', through(rx.take(2))],
  ])('finds the hidden state of %s in a transaction, or else in check()', (_, pipe) => {
    const found = { reason: 'HiddenState', projection: 'totals', offset: 2 };
    const checked = setUp(pipe);
    checked.pay('ada', 1);
    expect(errorOf(() => checked.pay('ada', 2))).toMatchObject(found);
    const { store, pay, subscriptions } = setUp(pipe);
    pay('ada', 1);
    restartSearch(store);
    pay('ada', 2);
    restartSearch(store);
    pay('ada', 3);
    expect(() => store.check()).toThrow(expect.objectContaining(found) as MemoirError);
    expect(() => store.check()).toThrow('Use scanBy');
    store.close();
    expect(subscriptions.open).toBe(0);
  });

  it('can replace folds, and ends the subscriptions of its rebuild', async () => {
    const folds = projection({ name: 'totals', sources: { users }, events, tables, on: { Paid: () => undefined } });
    const { store, pay } = paymentStore({ projections: [folds] });
    pay('ada', 1);
    pay('ada', 2, 3);
    const { definition, subscriptions } = counted(seeded);
    await store.rebuild(definition);
    expect([store.now().totals.get('ada')?.sum, subscriptions.open]).toEqual([6, 0]);
    await store.rebuild(folds);
    expect(store.now().totals.size).toBe(0);
  });

  it('subscribes once for each later batch with input, and for no other', () => {
    const { definition, subscriptions } = counted(keyed);
    const store = createStore({ tables: { users, others: users }, events, projections: [definition] });
    const pay = () => store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    for (let i = 0; i < 16; i++) pay();
    subscriptions.started = 0;
    for (let i = 0; i < 50; i++) pay();
    store.transact((tx) => tx.others.put({ id: 'ada', city: 'London' }));
    expect(subscriptions).toEqual({ started: 50, open: 1 });
  });

  it('feeds other projections, and runs in the background as well', async () => {
    const totals = totalsOf(seeded);
    const bySum = groupBy({ name: 'bySum', of: totals.tables, by: 'sum', measures: { n: count() } });
    const store = createStore({ tables: { users }, events, projections: [bySum, totals] });
    for (const user of ['ada', 'bob']) store.transact((tx) => tx.emit('Paid', { user, sum: 2 }));
    expect([...store.now().bySum.scan()]).toEqual([{ sum: 2, n: 2 }]);
    expect((await store.project(totals)).now().totals.size).toBe(2);
  });

  it('is run twice by `checkPurity`', () => {
    let calls = 0;
    const { pay } = setUp(through(rx.map(({ user }) => ({ user, sum: Math.min(calls++, 1) }))));
    expect(() => pay('ada', 1)).toThrow('folding batch 1 twice gave different rows');
  });

  it('keeps the indexes that it declares', () => {
    const options = { name: 'totals', sources: { users }, events, tables, indexes: { totals: ['bySum'] } };
    const { store } = paymentStore({ projections: [pipeline({ ...options, pipe: keyed })] });
    expect(() => store.dropIndex('totals', 'bySum')).toThrow('projection totals');
  });
});
