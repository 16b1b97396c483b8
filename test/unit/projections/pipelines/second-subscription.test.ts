import { createStore, projection, readAt, readSnapshot, timeline, type MemoirError } from 'memoir';
import { ofType, pipeline, put } from 'memoir/folds';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import {
  counted,
  events,
  keyed,
  payments,
  paymentStore,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';

const hidden = (offset: number) => ({ reason: 'HiddenState', projection: 'totals', offset, isWarning: true });

/** Writes a row only for the n-th payment of a subscription. */
const onlyAt =
  (n: number): Pipe =>
  (input) =>
    payments(input).pipe(
      rx.filter((_, index) => index === n - 1),
      rx.map((payment) => put(input.saved.totals, payment)),
    );

describe('in development, a store', () => {
  it('warns once of state that shows after many batches, and names the durable form', () => {
    const { definition, subscriptions } = counted(onlyAt(40));
    const { store, pay, errors } = paymentStore({ projections: [definition] });
    for (let i = 0; i < 100; i++) pay('ada', 1);
    expect(errors).toMatchObject([hidden(40)]);
    expect(errors[0]!.message).toMatch(/totals "ada" is missing.*`durable: true`.*durable\.withLatestFrom/);
    expect([store.now().totals.size, subscriptions.open]).toEqual([0, 0]);
  });

  it('warns of a row that only the real subscription writes', () => {
    const { pay, errors } = paymentStore({ projections: [totalsOf(onlyAt(1))] });
    for (const user of ['ada', 'bob']) pay(user, 1);
    expect(errors[0]?.message).toContain('totals "bob" should not exist');
  });

  it('warns although the pipeline has `keepRows: true`', () => {
    const kept = pipeline({ name: 'totals', sources: { users }, events, tables, keepRows: true, pipe: unseeded });
    const { pay, errors } = paymentStore({ projections: [kept] });
    for (const sum of [1, 2]) pay('ada', sum);
    expect(errors).toMatchObject([hidden(2)]);
  });

  it.each([
    ['throws', () => JSON.parse('') as never],
    ['reads the clock', () => Date.now()],
  ])('commits a batch in which only the second subscription %s', (_, fail) => {
    const pipe: Pipe = (input) =>
      rx.merge(keyed(input), payments(input).pipe(rx.skip(1), rx.tap(fail), rx.ignoreElements()));
    const { store, pay, errors } = paymentStore({ projections: [totalsOf(pipe)] });
    for (const sum of [1, 2]) pay('ada', sum);
    expect([store.now().totals.get('ada')?.sum, errors]).toMatchObject([3, [hidden(2)]]);
  });

  it('does not report a refused write of the second subscription as a violation', () => {
    const pipe: Pipe = (input) =>
      payments(input).pipe(
        rx.skip(1),
        rx.map(() => put(input.saved.totals, {} as never)),
      );
    const { store, pay } = paymentStore({ projections: [totalsOf(pipe)] });
    pay('ada', 1);
    expect(store.with((tx) => tx.emit('Paid', { user: 'ada', sum: 1 })).violations).toEqual([]);
  });

  it('logs the same batches as in production', () => {
    const changesIn = (mode: 'development' | 'production') => {
      const { store, pay } = paymentStore({ mode, projections: [totalsOf(unseeded)] });
      return ['ada', 'bob', 'ada', 'cy'].map((user) => store.batch(pay(user, 1, 2)).changes);
    };
    expect(changesIn('development')).toEqual(changesIn('production'));
  });

  it.each([
    ['development', 6],
    ['production', 3],
  ] as const)('runs `tap` twice as often as in production: %s', (mode, expected) => {
    let calls = 0;
    const projections = [totalsOf((input) => keyed(input).pipe(rx.tap(() => calls++)))];
    const store = createStore({ mode, tables: { users }, events, projections });
    for (let i = 0; i < 3; i++) store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    expect(calls).toBe(expected);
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

  it('after 1,000 inputs', () => {
    const { definition, held } = remembering();
    const { pay, errors } = paymentStore({ projections: [definition] });
    pay('ada', ...Array.from({ length: 998 }, () => 1));
    const sizes = [1, 2, 3].map(() => pay('ada', 1) && held().length);
    expect([sizes, errors]).toEqual([[999, 0, 1], []]);
  });

  it.each([
    ['folds it again', 1000],
    ['can only search it', 2],
  ])('at an erasure that %s, and keeps no erased value', async (_, batches) => {
    const { definition, held } = remembering();
    const { store, pay, errors } = paymentStore({ projections: [definition], keep: { batches } });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    for (let i = 0; i < 20; i++) pay('Lovelace', 1);
    expect(held()).toContain('Lovelace');
    await store.erase({ table: 'users', key: 'u1' });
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

describe.each(['development', 'production'] as const)('outside transactions, in %s', (mode) => {
  const warnings = (offset: number) => (mode === 'development' ? [hidden(offset)] : []);

  function filled() {
    const made = paymentStore({ mode });
    for (const sum of [1, 2, 4]) made.pay('ada', sum);
    return made;
  }

  it.each([
    ['unseeded', unseeded, [1, 2, 4], warnings(2)],
    ['seeded', seeded, [1, 3, 7], []],
  ])('readAt and timeline warn only of state, and leave no subscription: %s', async (_, pipe, sums, expected) => {
    const { definition, subscriptions } = counted(pipe);
    const projections = [definition];
    const read = filled();
    expect(await readAt(read.store, 3, (db) => db.totals.get('ada')?.sum, { projections })).toBe(sums[2]);
    const { store, errors } = filled();
    const points = timeline(store, (db) => db.totals.get('ada')?.sum, { projections, from: 1, to: 3 });
    expect(
      await rx.lastValueFrom(
        points.pipe(
          rx.map(({ value }) => value),
          rx.toArray(),
        ),
      ),
    ).toEqual(sums);
    expect([read.errors, errors, subscriptions.open]).toMatchObject([expected, expected, 0]);
  });

  it('a durable operator causes no warning', async () => {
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

  it('store.project warns of state that a snapshot would lose, and keeps its rows', async () => {
    const { store, errors } = filled();
    const totals = await store.project(totalsOf(unseeded));
    expect([totals.now().totals.get('ada')?.sum, errors]).toMatchObject([7, warnings(2)]);
  });

  it('store.project accepts a seeded pipeline, through a snapshot, a replay and an erasure', async () => {
    const { store, pay, errors } = filled();
    const snapshot = await readSnapshot(await (await store.project(totalsOf(seeded))).snapshot().toBytes());
    const totals = await store.project(totalsOf(seeded), { snapshot });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    await totals.waitFor(pay('Lovelace', 1));
    await totals.replay(5);
    await store.erase({ table: 'users', key: 'u1' });
    await totals.waitFor(pay('ada', 8));
    const found = errors.filter(({ reason }) => reason === 'HiddenState');
    expect([totals.now().totals.get('ada')?.sum, found]).toEqual([15, []]);
  });
});

describe('check()', () => {
  it('finds state that shows only after 1,000 inputs', () => {
    const { store, pay } = paymentStore({ mode: 'production', projections: [totalsOf(onlyAt(1201))] });
    for (let i = 0; i < 4; i++) pay('ada', ...Array.from({ length: 400 }, () => 1));
    expect(() => store.check()).toThrow(expect.objectContaining({ reason: 'HiddenState', offset: 4 }) as MemoirError);
  });

  it('finds state that shows only after an erasure', async () => {
    const { store, pay } = paymentStore({ mode: 'production', projections: [totalsOf(onlyAt(2))] });
    pay('ada', 1);
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    await store.erase({ table: 'users', key: 'u1' });
    pay('ada', 1);
    expect(() => store.check()).toThrow(expect.objectContaining({ reason: 'HiddenState' }) as MemoirError);
  });
});
