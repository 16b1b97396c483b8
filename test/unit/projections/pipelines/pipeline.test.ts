import * as t from 'io-ts';
import { createStore, event, projection, readSnapshot, table } from 'memoir';
import { ofType, pipeline, put, remove, scanBy } from 'memoir/folds';
import { queryOn } from 'memoir/query';
import {
  delay,
  EMPTY,
  filter,
  finalize,
  ignoreElements,
  map,
  merge,
  mergeMap,
  NEVER,
  scan,
  shareReplay,
  startWith,
  Subject,
  take,
  tap,
} from 'rxjs';
import { describe, expect, expectTypeOf, it } from 'vitest';

import {
  counted,
  events,
  keyed,
  Payment,
  payments,
  paymentStore,
  seeded,
  tables,
  totalsOf,
  users,
  type Pipe,
} from '../../../support/stores/payment-pipelines.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

describe('a pipeline', () => {
  it('infers its types, has caught up when it resolves, and shows each batch as a whole', async () => {
    const { store, pay } = paymentStore();
    for (let i = 0; i < 300; i++) pay('ada', 1, -1);
    const totals = await store.project(
      pipeline({
        name: 'totals',
        events,
        tables: {
          totals: table(t.strict({ user: t.string, sum: t.Int }), { primaryKey: 'user', indexes: { bySum: ['sum'] } }),
        },
        pipe: ({ events: all, saved }) =>
          all.pipe(
            ofType('Paid'),
            map(({ data }) => data),
            filter(({ sum }) => sum > 0),
            scanBy(
              saved.totals,
              ({ user }) => user,
              (row, { user, sum }) => ({ user, sum: (row?.sum ?? 0) + sum }),
            ),
            tap(({ key }) => expectTypeOf(key).toEqualTypeOf<string>()),
          ),
      }),
    );
    const seen: unknown[] = [];
    totals.live((db) => db.totals.last('bySum')?.sum).subscribe((sum) => seen.push([totals.head, sum]));
    await totals.waitFor(pay('bob', 400, 100));
    expect(seen).toEqual([
      [300, 300],
      [301, 500],
    ]);
  });

  it('gets changes and then events with their batch, once for each subscription', async () => {
    const { store } = paymentStore();
    const seen: unknown[] = [];
    const { definition, subscriptions } = counted((input) =>
      merge(input.events, input.changes).pipe(
        tap((item) => seen.push(item)),
        ignoreElements(),
      ),
    );
    store.transact((tx) => [tx.emit('Left', { user: 'ada' }), tx.users.put({ id: 'ada', city: 'York' })], {
      meta: { by: 'bob' },
    });
    const totals = await store.project(definition);
    store.transact((tx) => tx.users.delete('ada'));
    await totals.waitFor(2);
    const batch = { offset: 1, at: store.batch(1).at, meta: { by: 'bob' } };
    const first = [
      { table: 'users', kind: 'insert', ...batch },
      { type: 'Left', ...batch },
    ];
    const batches = [first, [{ kind: 'delete', offset: 2 }]];
    // A second subscription gets the first batches, too.
    expect(seen).toMatchObject(batches.flatMap((items) => [...items, ...items]));
    store.close();
    expect(subscriptions).toEqual({ started: 3, open: 0 });
  });

  it('reads its sources and its own writes, also by queries', async () => {
    const { store, pay } = paymentStore();
    store.transact((tx) => tx.users.put({ id: 'ada', city: 'York' }));
    pay('ada', 1, 1);
    const all = queryOn(tables)('totals', { where: { sum: 0 } });
    const pipe: Pipe = ({ events: input, saved, sources }) =>
      input.pipe(
        map(({ data }) =>
          put(saved.totals, {
            user: sources.users.getOrThrow(data.user).city,
            sum: saved.totals.size + all(saved).length,
          }),
        ),
      );
    expect((await store.project(totalsOf(pipe))).now().totals.get('York')?.sum).toBe(2);
  });

  it.each<[string, Pipe]>([
    [
      'remove',
      ({ events: all, saved }) =>
        all.pipe(
          ofType('Left'),
          map(({ data }) => remove(saved.totals, data.user)),
        ),
    ],
    [
      'scanBy',
      ({ events: all, saved }) =>
        all.pipe(
          ofType('Left'),
          scanBy(
            saved.totals,
            ({ data }) => data.user,
            () => undefined,
          ),
        ),
    ],
  ])('deletes rows with %s', async (_, deletions) => {
    const { store, pay } = paymentStore();
    pay('ada', 1);
    pay('bob', 2);
    store.transact((tx) => ['ada', 'nobody'].map((user) => tx.emit('Left', { user })));
    const totals = await store.project(totalsOf((input) => merge(keyed(input), deletions(input))));
    expect([...totals.now().totals.scan()]).toEqual([{ user: 'bob', sum: 2 }]);
  });

  it.each(Object.entries({ keyed, seeded }))('resumes from a snapshot with a %s scan', async (_, pipe: Pipe) => {
    const { store, pay } = paymentStore();
    pay('ada', 1, 2);
    const snapshot = await readSnapshot(await (await store.project(totalsOf(pipe))).snapshot().toBytes());
    pay('ada', 4);
    const resumed = await store.project(totalsOf(pipe), { snapshot });
    expect([resumed.now().totals.get('ada')?.sum, resumed.retainedFrom]).toEqual([7, 2]);
    expect(() => resumed.check()).not.toThrow();
  });
});

describe('scanBy', () => {
  it('applies each value once, whichever branches and operators follow', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 1, 2);
    const pipe: Pipe = (input) => {
      const rows = keyed(input);
      return merge(
        rows.pipe(ignoreElements()),
        rows.pipe(map(({ row }) => put(input.saved.totals, { ...row!, user: 'last' }))),
      );
    };
    expect([...(await store.project(totalsOf(pipe))).now().totals.scan()].map(({ sum }) => sum)).toEqual([3, 3]);
  });

  it('takes a compound key', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 1, 2);
    const perBatch = table(t.strict({ user: t.string, offset: t.number, n: t.number }), {
      primaryKey: ['user', 'offset'],
    });
    const counts = pipeline({
      name: 'counts',
      events,
      tables: { counts: perBatch },
      pipe: ({ events: all, saved }) =>
        all.pipe(
          scanBy(
            saved.counts,
            ({ data, offset }) => [data.user, offset],
            (row, { data, offset }) => ({ user: data.user, offset, n: (row?.n ?? 0) + 1 }),
          ),
        ),
    });
    expect((await store.project(counts)).now().counts.get(['ada', 1])?.n).toBe(2);
  });
});

describe('a pipeline subscribes again', () => {
  /** Has all keys in an operator, and writes them again for each payment. */
  const remembering: Pipe = (input) =>
    payments(input).pipe(
      scan(
        (names, { user }) => new Set([...names, user]),
        new Set([...input.saved.totals.scan()].map(({ user }) => user)),
      ),
      mergeMap((names) => [...names].map((user) => put(input.saved.totals, { user, sum: 0 }))),
    );

  const personal = { table: 'users', key: () => 'u1', fields: { user: 'erased' } } as const;
  const personalEvents = { ...events, Paid: event(Payment, { personal }) };

  it.each([
    ['folds it again', 1000],
    ['can only search it', 2],
  ])('after an erasure that %s', async (_, batches) => {
    const { store, pay } = paymentStore({ keep: { batches }, events: personalEvents });
    const { definition, subscriptions } = counted(remembering);
    const totals = await store.project(definition, { keep: 'all' });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
    for (let i = 0; i < 20; i++) await totals.waitFor(pay('Lovelace', 1));
    const eraseIn = [{ place: 'projection:totals', by: 'user' }];
    const { searched } = await eraseAsAdvised(store, { table: 'users', key: 'u1' }, { texts: ['Lovelace'], eraseIn });
    await totals.waitFor(pay('bob', 1));
    expect(searched).toEqual(batches === 2 ? ['totals'] : []);
    expect(['Lovelace', 'bob'].map((user) => totals.now().totals.has(user))).toEqual([false, true]);
    await expect.poll(() => subscriptions.open).toBe(1);
  });

  it('after a restore', async () => {
    const { store, pay } = paymentStore();
    const empty = await store.snapshot().toBytes();
    pay('ada', 5);
    const { definition, subscriptions } = counted(seeded);
    const totals = await store.project(definition, { keep: 'all' });
    await store.restore(empty);
    await totals.waitFor(pay('ada', 1));
    expect([totals.now().totals.get('ada')?.sum, subscriptions]).toEqual([1, { started: 4, open: 1 }]);
  });

  it('for a replay', async () => {
    const { store, pay } = paymentStore();
    for (const sum of [1, 2, 4]) pay('ada', sum);
    const totals = await store.project(totalsOf(seeded), { keep: 'all' });
    await totals.replay(2);
    await totals.waitFor(3);
    expect(totals.now().totals.get('ada')?.sum).toBe(7);
  });

  it('without feeding operators that outlive their subscription', async () => {
    const { store, pay } = paymentStore();
    for (const sum of [1, 2]) pay('ada', sum);
    const totals = await store.project(
      totalsOf((input) => keyed(input).pipe(shareReplay(1))),
      { keep: 'all' },
    );
    expect(totals.check({ report: true })).toEqual({});
  });

  it('to recompute the batches before its snapshot for a dependent projection', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 1);
    pay('ada', 2);
    const { definition, subscriptions } = counted(seeded);
    const snapshot = await readSnapshot(await (await store.project(totalsOf(seeded))).snapshot().toBytes());
    const copy = pipeline({
      name: 'copy',
      sources: tables,
      tables: { copy: tables.totals },
      pipe: ({ changes, saved }) => changes.pipe(map(({ after }) => put(saved.copy, after!))),
    });
    const copied = await (await store.project(definition, { snapshot })).project(copy);
    expect([copied.now().copy.get('ada')?.sum, subscriptions.open]).toEqual([3, 1]);
  });
});

describe('a pipeline stops', () => {
  const row = { user: 'ada', sum: 1 };
  const fail = (): never => {
    throw new Error('broken');
  };

  it.each<[string, Pipe]>([
    ['totals cannot fold the event Paid in batch 1: broken', (input) => keyed(input).pipe(tap(fail))],
    ['the pipeline completed', (input) => keyed(input).pipe(take(2))],
    ['the pipeline totals used crypto.randomUUID', (input) => keyed(input).pipe(tap(() => crypto.randomUUID()))],
    ['the pipeline totals used setInterval', (input) => keyed(input).pipe(delay(1))],
    // @ts-expect-error: a row is not a write
    ['must emit the results of put, remove or scanBy', payments],
    // @ts-expect-error: the row lacks a field
    ['sum', (input) => payments(input).pipe(map(({ user }) => put(input.saved.totals, { user })))],
    [
      'with the key "bob"',
      (input) =>
        payments(input).pipe(
          scanBy(
            input.saved.totals,
            () => 'bob',
            () => row,
          ),
        ),
    ],
  ])('without the writes of the batch, and reports once: %s', async (message, pipe) => {
    const { store, pay, errors } = paymentStore();
    const { definition, subscriptions } = counted(pipe);
    const totals = await store.project(definition);
    await expect(totals.waitFor(pay('ada', 1, 2))).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(totals.failure?.message).toContain(message);
    expect(totals.failure).toMatchObject({ projection: 'totals', offset: 1 });
    expect([totals.head, totals.stats().tables.totals.rows, totals.parked, subscriptions.open]).toEqual([0, 0, [], 0]);
    await expect(store.project(definition)).rejects.toThrow(message);
    expect(errors).toEqual([totals.failure]);
  });

  it.each<[string, Pipe]>([
    ['broken', fail],
    ['pipe must return an Observable', () => undefined as never],
    ['the pipeline completed', () => EMPTY],
    ['it called put outside a batch', ({ saved }) => NEVER.pipe(startWith(put(saved.totals, row)))],
    ['it emitted a value outside a batch', () => NEVER.pipe(startWith(row)) as never],
    ['it read `sources` outside a batch', ({ sources }) => NEVER.pipe(take(sources.users.size))],
    ['put needs a table of `saved`', () => NEVER.pipe(startWith(put(tables.totals as never, row as never)))],
  ])('before its first batch: %s', async (message, pipe) => {
    await expect(paymentStore().store.project(totalsOf(pipe))).rejects.toThrow(`totals cannot start: ${message}`);
  });

  it('at an emission while the store is idle', async () => {
    const { store, errors } = paymentStore();
    const outside = new Subject<typeof row>();
    const totals = await store.project(totalsOf(({ saved }) => outside.pipe(map((one) => put(saved.totals, one)))));
    outside.next(row);
    await expect(totals.waitFor(1)).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(errors[0]?.message).toContain('stopped after batch 0: it called put outside a batch');
    expect([totals.stats().tables.totals.rows, outside.observed]).toEqual([0, false]);
  });

  it('at the result of a promise', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 1);
    const pipe: Pipe = (input) => seeded(input).pipe(mergeMap((write) => Promise.resolve(write)));
    await expect(store.project(totalsOf(pipe))).rejects.toThrow('outside a batch');
  });

  it('at the first error of a build from rows', async () => {
    const { store } = paymentStore();
    store.transact((tx) => tx.users.put({ id: 'ada', city: 'York' }));
    const broken = pipeline({
      name: 'a',
      from: 'rows',
      sources: { users },
      tables,
      pipe: ({ changes }) => changes.pipe(map(fail)),
    });
    await expect(store.project(broken)).rejects.toThrow('a cannot fold the insert of users');
  });

  it('and reports an error of its teardown', async () => {
    const { store, errors } = paymentStore();
    (await store.project(totalsOf(() => NEVER.pipe(finalize(fail))))).close();
    expect(errors[0]?.message).toContain('failed in its teardown');
  });
});

describe('a pipeline is refused', () => {
  it('with `retry`, or as a replacement for folds in `replay`', async () => {
    const totals = totalsOf(keyed);
    const folds = projection({ name: 'totals', events, tables, on: { Paid: () => undefined } });
    const store = createStore({ tables: { users }, events });
    await expect((await store.project(folds)).replay(1, totals as never)).rejects.toThrow('cannot replace each other');
    await expect(store.project(totals, { retry: { times: 1 } })).rejects.toThrow('do not apply to a pipeline');
  });

  it.each([
    ['pipe', { pipe: 1 }],
    ['on', { on: {} }],
    ['events', { events: {} }],
    ['from', { from: 'rows' }],
  ])('with an invalid `%s`', (path, options: object) => {
    expect(() => pipeline({ name: 'a', events, tables, pipe: () => NEVER, ...options })).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', path }) as Error,
    );
  });
});
