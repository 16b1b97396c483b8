import { createStore, projection, readAt, readSnapshot, timeline, type MemoirError } from 'memoir';
import { ofType, pipeline, put } from 'memoir/folds';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { errorOf } from '../../../support/assertions/thrown-errors.js';
import {
  counted,
  events,
  keyed,
  onlyAt,
  payments,
  paymentStore,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const hidden = (offset: number) => ({ reason: 'HiddenState', projection: 'totals', offset });

describe('a store', () => {
  it('finds state that shows after many batches, and ends its second subscription', () => {
    const { definition, subscriptions } = counted(onlyAt(40));
    const { store, pay } = paymentStore({ projections: [definition] });
    for (let i = 1; i < 40; i++) pay('ada', 1);
    expect(() => pay('ada', 1)).toThrow(/before batch 40, totals "ada" is missing.*durable\.withLatestFrom/);
    expect([store.head, subscriptions.open]).toEqual([39, 0]);
  });

  it('finds a row that only the real subscription writes', () => {
    const { pay } = paymentStore({ projections: [totalsOf(onlyAt(1))] });
    pay('ada', 1);
    expect(() => pay('bob', 1)).toThrow('totals "bob" should not exist');
  });

  it('finds state although the pipeline has `keepRows: true`', () => {
    const kept = pipeline({ name: 'totals', sources: { users }, events, tables, keepRows: true, pipe: unseeded });
    const { pay } = paymentStore({ projections: [kept] });
    pay('ada', 1);
    expect(errorOf(() => pay('ada', 2))).toMatchObject(hidden(2));
  });

  it.each([
    ['throws', () => JSON.parse('') as never],
    ['starts a timer', () => setInterval(() => {}, 1000)],
  ])('fails a batch in which only the second subscription %s', (_, fail) => {
    const pipe: Pipe = (input) =>
      rx.merge(keyed(input), payments(input).pipe(rx.skip(1), rx.tap(fail), rx.ignoreElements()));
    const { store, pay } = paymentStore({ projections: [totalsOf(pipe)] });
    pay('ada', 1);
    expect([errorOf(() => pay('ada', 2)), store.now().totals.get('ada')?.sum]).toMatchObject([hidden(2), 1]);
  });

  it('runs `tap` twice for every input', () => {
    let calls = 0;
    const { definition, subscriptions } = counted((input) => keyed(input).pipe(rx.tap(() => calls++)));
    const store = createStore({ tables: { users }, events, projections: [definition] });
    for (let i = 0; i < 1003; i++) store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    expect([calls, subscriptions.open]).toEqual([2006, 1]);
  });
});

describe('the second subscription starts again', () => {
  /** A correct pipeline, and the users that its open subscriptions have received. */
  function remembering() {
    const open = new Set<string[]>();
    const definition = totalsOf((input) => {
      const names: string[] = [];
      open.add(names);
      const spy = rx.merge(
        payments(input).pipe(rx.map(({ user }) => user)),
        input.changes.pipe(rx.map(({ before, after }) => (before ?? after).city)),
      );
      return rx
        .merge(
          seeded(input),
          spy.pipe(
            rx.tap((name) => names.push(name)),
            rx.ignoreElements(),
          ),
        )
        .pipe(rx.finalize(() => open.delete(names)));
    });
    return { definition, held: () => [...open].flat() };
  }

  it.each([
    ['folds it again', 1000],
    ['can only search it', 2],
  ])('at an erasure that %s, and keeps no erased value', async (_, batches) => {
    const { definition, held } = remembering();
    const { store, pay, errors } = paymentStore({ projections: [definition], keep: { batches } });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    for (let i = 0; i < 20; i++) pay('ada', 1);
    expect(held()).toContain('Lovelace');
    await eraseAsAdvised(store, { table: 'users', key: 'u1' }, { texts: ['Lovelace'] });
    expect(held()).not.toContain('Lovelace');
    pay('bob', 1);
    expect(held()).toContain('bob');
    expect(errors.filter(({ reason }) => reason === 'HiddenState')).toEqual([]);
  });

  it('after a restore and a rebuild', async () => {
    const { definition, held } = remembering();
    const { store, pay, errors } = paymentStore({ projections: [definition] });
    const empty = await store.snapshot().toBytes();
    pay('ada', 5);
    await store.restore(empty);
    expect(held()).toEqual([]);
    pay('ada', 1);
    await store.rebuild(totalsOf(keyed));
    expect([held(), store.now().totals.get('ada')?.sum, errors]).toEqual([[], 1, []]);
  });

  /** Fails each transaction with the event `Left`, after the pipeline has run. */
  const refusing = projection({
    name: 'refusing',
    sources: tables,
    events,
    tables: { unused: users },
    on: { Left: () => JSON.parse('') as never },
  });

  function refusingStore(pipe: Pipe) {
    const errors: unknown[] = [];
    const onError = (error: unknown): void => void errors.push(error);
    return {
      store: createStore({ tables: { users }, events, projections: [totalsOf(pipe), refusing], onError }),
      errors,
    };
  }

  it('after a failed transaction that has written no row', () => {
    const { store, errors } = refusingStore(({ events: all, saved }) =>
      all.pipe(
        rx.distinct(({ offset }) => offset),
        rx.filter(({ type }) => type === 'Paid'),
        rx.map(({ data, offset }) => put(saved.totals, { user: data.user, sum: offset })),
      ),
    );
    expect(() => store.transact((tx) => tx.emit('Left', { user: 'ada' }))).toThrow('refusing');
    store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    expect([store.now().totals.size, errors]).toEqual([1, []]);
  });

  it('after a dry run that has written only a source', () => {
    // Caches the number of users, which is correct as long as the subscription gets only committed changes.
    const { store, errors } = refusingStore((input) => {
      let count: number | undefined;
      return rx.merge(
        input.changes.pipe(
          rx.tap(() => (count = input.sources.users.size)),
          rx.ignoreElements(),
        ),
        payments(input).pipe(
          rx.map(({ user }) => put(input.saved.totals, { user, sum: count ?? input.sources.users.size })),
        ),
      );
    });
    store.with((tx) => tx.users.put({ id: 'ada', city: 'York' }));
    store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    expect([store.now().totals.get('ada')?.sum, errors]).toEqual([0, []]);
  });
});

describe('outside transactions', () => {
  function filled() {
    const made = paymentStore();
    for (const sum of [1, 2, 4]) made.pay('ada', sum);
    return made;
  }

  it.each([
    ['unseeded', unseeded, hidden(2), hidden(2)],
    ['seeded', seeded, 7, [1, 3, 7]],
  ])(
    'readAt and timeline fail only for state, and leave no subscription in a closed store: %s',
    async (_, pipe, last, all) => {
      const { definition, subscriptions } = counted(pipe);
      const projections = [definition];
      const stores = [filled().store, filled().store] as const;
      const read = readAt(stores[0], 3, (db) => db.totals.get('ada')?.sum, { projections });
      const points = timeline(stores[1], (db) => db.totals.get('ada')?.sum, { projections, from: 1, to: 3 });
      const sums = rx.lastValueFrom(
        points.pipe(
          rx.map(({ value }) => value),
          rx.toArray(),
        ),
      );
      const results = await Promise.all([read, sums].map((result) => result.catch((error: unknown) => error)));
      for (const store of stores) store.close();
      expect([...results, subscriptions.open]).toMatchObject([last, all, 0]);
    },
  );

  it('a durable operator is accepted', async () => {
    const durableTotals = pipeline({
      name: 'totals',
      events,
      tables,
      durable: true,
      pipe: ({ events: all, saved, durable }) =>
        all.pipe(
          ofType('Paid'),
          durable.scan('sum', (sum, { data }) => sum + data.sum, 0),
          rx.map((sum) => put(saved.totals, { user: 'ada', sum })),
        ),
    });
    const { store, errors } = filled();
    const past = await readAt(store, 3, (db) => db.totals.get('ada')?.sum, { projections: [durableTotals] });
    const projected = await store.project(durableTotals);
    expect([past, projected.now().totals.get('ada')?.sum, errors]).toEqual([7, 7, []]);
  });

  it('store.project accepts a seeded pipeline, through a snapshot, a replay and an erasure', async () => {
    const { store, pay, errors } = filled();
    const snapshot = await readSnapshot(await (await store.project(totalsOf(seeded))).snapshot().toBytes());
    const totals = await store.project(totalsOf(seeded), { snapshot });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    await totals.waitFor(pay('Lovelace', 1));
    await totals.replay(5);
    await eraseAsAdvised(store, { table: 'users', key: 'u1' });
    await totals.waitFor(pay('ada', 8));
    const found = errors.filter(({ reason }) => reason === 'HiddenState');
    expect([totals.now().totals.get('ada')?.sum, found]).toEqual([15, []]);
  });
});

it('store.project fails for state that a snapshot would lose', async () => {
  const { store, pay } = paymentStore();
  for (const sum of [1, 2]) pay('ada', sum);
  await expect(store.project(totalsOf(unseeded))).rejects.toMatchObject(hidden(2));
});

describe('check()', () => {
  it('finds state that shows only after an erasure', async () => {
    const { store, pay } = paymentStore({ projections: [totalsOf(onlyAt(2))] });
    pay('ada', 1);
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    await eraseAsAdvised(store, { table: 'users', key: 'u1' });
    pay('ada', 1);
    expect(() => store.check()).toThrow(expect.objectContaining({ reason: 'HiddenState' }) as MemoirError);
  });
});
