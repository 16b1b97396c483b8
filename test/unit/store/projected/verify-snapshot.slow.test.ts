import { projection, readSnapshot, type ProjectedStore, type Tables } from 'memoir';
import { pipeline, put, scanBy } from 'memoir/folds';
import { map, reduce, scan } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

import { heap } from '../../../../src/platform/runtime/heap.js';
import {
  counted,
  events,
  payments,
  paymentStore,
  seeded,
  tables,
  totalsOf,
  unseeded,
  users,
} from '../../../support/stores/payment-pipelines.js';

const HIDDEN = { code: 'ProjectionFailed', reason: 'HiddenState', projection: 'totals' };
const STOPPED = { code: 'StoreClosed', cause: HIDDEN };
const totals = totalsOf(unseeded);

async function saveAndClose(projected: Pick<ProjectedStore<Tables>, 'snapshot' | 'close'>) {
  const snapshot = await readSnapshot(await projected.snapshot().toBytes());
  projected.close();
  return { snapshot };
}

describe('a background pipeline with a plain scan', () => {
  it('is refused by project', async () => {
    const { store, pay, errors } = paymentStore();
    for (const sum of [5, 7]) pay('ada', sum);
    await expect(store.project(totals)).rejects.toMatchObject({ ...HIDDEN, offset: 2 });
    expect([errors, store.stats().subscribers]).toEqual([[], []]);
  });

  it('is refused if it waits for the end of its input', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 5);
    const reducing = totalsOf((input) =>
      payments(input).pipe(
        reduce((total, { sum }) => total + sum, 0),
        map((sum) => put(input.saved.totals, { user: 'all', sum })),
      ),
    );
    await expect(store.project(reducing)).rejects.toMatchObject({
      ...HIDDEN,
      message: expect.stringContaining('such as reduce'),
    });
  });

  it('stops at the batch that shows its state', async () => {
    const { store, pay, errors } = paymentStore();
    pay('ada', 5);
    using report = await store.project(totals);
    await expect(report.waitFor(pay('ada', 7))).rejects.toMatchObject(STOPPED);
    expect(() => report.now()).toThrow('durable.scan');
    expect(errors).toMatchObject([HIDDEN]);
  });

  it('is refused if a batch after its snapshot needs the state from before', async () => {
    const { store, pay, errors } = paymentStore();
    pay('ada', 5);
    const saved = await saveAndClose(await store.project(totals));
    pay('ada', 7);
    await expect(store.project(totals, saved)).rejects.toMatchObject({ ...HIDDEN, offset: 2 });
    expect(errors).toEqual([]);
  });

  it('stops if a batch after its resume needs the state from before', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 5);
    using report = await store.project(totals, await saveAndClose(await store.project(totals)));
    await expect(report.waitFor(pay('ada', 7))).rejects.toMatchObject(STOPPED);
  });

  it('stops at the first batch after its resume, although it has a migrate step', async () => {
    const { store, pay } = paymentStore();
    pay('ada', 5);
    const saved = await saveAndClose(await store.project(totals));
    using report = await store.project(totals, { ...saved, migrate: { totals: [] } });
    await expect(report.waitFor(pay('ada', 7))).rejects.toMatchObject(STOPPED);
  });

  it('stops at the second batch after an erasure has made it subscribe again', async () => {
    const { store, pay } = paymentStore();
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    pay('ada', 5);
    using report = await store.project(totals);
    await store.erase({ table: 'users', key: 'u1' });
    pay('ada', 7);
    await expect(report.waitFor(pay('ada', 1))).rejects.toMatchObject(STOPPED);
  });

  it('from rows is built again, so that its state is right', async () => {
    const { store } = paymentStore();
    const count = pipeline({
      name: 'totals',
      from: 'rows',
      sources: { users },
      tables,
      pipe: ({ changes, saved }) =>
        changes.pipe(
          scan((n) => n + 1, 0),
          map((sum) => put(saved.totals, { user: 'all', sum })),
        ),
    });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    const saved = await saveAndClose(await store.project(count));
    store.transact((tx) => tx.users.put({ id: 'u2', city: 'York' }));
    using report = await store.project(count, saved);
    expect(report.now().totals.get('all')?.sum).toBe(2);
  });
});

describe('the verification of a correct pipeline', () => {
  it('leaves one subscription, and holds no batches', async () => {
    const { store, pay, errors } = paymentStore();
    const { definition, subscriptions } = counted(seeded);
    for (const sum of [1, 2]) pay('ada', sum);
    using report = await store.project(definition, await saveAndClose(await store.project(definition)));
    await report.waitFor(pay('ada', 4));
    expect([report.now().totals.get('ada')?.sum, subscriptions.open, errors]).toEqual([7, 1, []]);
    await expect.poll(() => store.holders().filter(({ kind }) => kind === 'cursor')).toEqual([]);
  });
});

describe('a snapshot of a changed fold', () => {
  const REPAIRED = { reason: 'ProjectionRepaired', projection: 'totals' };
  type Options = { readonly keepRows?: boolean };
  const folds = (factor: number, options: Options = {}) =>
    projection({
      name: 'totals',
      events,
      tables,
      ...options,
      on: {
        Paid(tx, { data: { user, sum } }) {
          tx.totals.put({ user, sum: (tx.totals.get(user)?.sum ?? 0) + factor * sum });
        },
      },
    });
  const piped = (factor: number) =>
    totalsOf((input) =>
      payments(input).pipe(
        scanBy(
          input.saved.totals,
          ({ user }) => user,
          (row, { user, sum }) => ({ user, sum: (row?.sum ?? 0) + factor * sum }),
        ),
      ),
    );
  const ofRows = (factor: number) =>
    projection({
      name: 'totals',
      from: 'rows',
      sources: { users },
      tables,
      on: { changes: { users: (tx, { after }) => void (after && tx.totals.put({ user: after.id, sum: factor * 5 })) } },
    });

  async function saved(definition: ReturnType<typeof folds>, otherBatches = 0) {
    const made = paymentStore();
    made.store.transact((tx) => tx.users.put({ id: 'ada', city: 'York' }));
    made.pay('ada', 5);
    for (let i = 0; i < otherBatches; i++) made.store.transact(() => {}, { evenEmpty: true });
    return { ...made, options: await saveAndClose(await made.store.project(definition)) };
  }

  describe.each(Object.entries({ folds, piped, ofRows }))('of %s', (_, define) => {
    it('is repaired before project resolves', async () => {
      const { store, options, errors } = await saved(define(1));
      using report = await store.project(define(2), options);
      expect(report.now().totals.get('ada')?.sum).toBe(10);
      expect(errors).toMatchObject([REPAIRED]);
      await expect.poll(() => store.holders().filter(({ kind }) => kind === 'cursor')).toEqual([]);
    });

    it('is not repaired if the fold is the same', async () => {
      const { store, options, errors, pay } = await saved(define(1));
      pay('bob', 1);
      using report = await store.project(define(1), options);
      expect([report.now().totals.get('ada')?.sum, report.retainedFrom, errors]).toEqual([5, 3, []]);
    });
  });

  it('is repaired before project resolves, however long the log is', async () => {
    const { store, options, errors } = await saved(folds(1), 100_000);
    using report = await store.project(folds(2), options);
    expect([report.now().totals.get('ada')?.sum, errors]).toMatchObject([10, [REPAIRED]]);
  });

  it('is rebuilt without a comparison if the heap has no room for a copy', async () => {
    const { store, options, errors } = await saved(folds(1));
    using _full = vi.spyOn(heap, 'hasRoomFor').mockImplementation((bytes) => bytes === 0);
    using report = await store.project(folds(2), options);
    expect([report.now().totals.get('ada')?.sum, errors]).toEqual([10, []]);
  });

  it('keeps its rows with keepRows, a migrate step, or without the first batches', async () => {
    const { store, options, errors } = await saved(folds(1));
    using kept = await store.project(folds(2, { keepRows: true }), options);
    using migrated = await store.project(folds(2), { ...options, migrate: { totals: [] } });
    store.compact(store.head + 1);
    using truncated = await store.project(folds(2), options);
    expect([kept, migrated, truncated].map((one) => one.now().totals.get('ada')?.sum)).toEqual([5, 5, 5]);
    expect(errors).toEqual([]);
  });
});

describe('a snapshot of an unchanged program', () => {
  const latest = (check: (user: string) => void) =>
    projection({
      name: 'totals',
      events,
      tables,
      on: {
        Paid(tx, { data }) {
          check(data.user);
          tx.totals.put(data);
        },
      },
    });
  const accepting = latest(() => {});
  const refusing = latest((user) => {
    if (user === 'bob') throw new Error('bob is refused');
  });
  const firstSeen = projection({
    name: 'totals',
    from: 'rows',
    sources: { users },
    tables,
    on: {
      changes: {
        users(tx, { after }, { offset }) {
          if (after && !tx.totals.has(after.id)) tx.totals.put({ user: after.id, sum: offset });
        },
      },
    },
  });

  it('continues, and warns, if its fold throws for an earlier batch', async () => {
    const { store, pay, errors } = paymentStore();
    pay('bob', 1);
    const saved = await saveAndClose(await store.project(accepting));
    pay('ada', 2);
    using report = await store.project(refusing, saved);
    expect(report.now().totals.size).toBe(2);
    expect(errors).toMatchObject([{ reason: 'CheckSkipped', message: expect.stringContaining('bob is refused') }]);
  });

  it('keeps its parked batches', async () => {
    const { store, pay, errors } = paymentStore();
    for (const user of ['ada', 'bob']) pay(user, 1);
    const options = { parkedMax: 1, retry: { times: 0 } };
    const saved = await saveAndClose(await store.project(refusing, options));
    using report = await store.project(accepting, { ...options, ...saved });
    expect([report.now().totals.size, report.parked, errors.length]).toMatchObject([1, [{ offset: 2 }], 1]);
  });

  it.each([true, false])('keeps rows that depend on history; the heap has room for a copy: %s', async (hasRoom) => {
    const { store, errors } = paymentStore();
    const write = (id: string) => store.transact((tx) => tx.users.put({ id, city: 'York' })).offset;
    // The build sees both rows at offset 2, and the later batches their own offsets.
    for (const id of ['a', 'b']) write(id);
    const first = await store.project(firstSeen);
    write('c');
    await first.waitFor(write('d'));
    const saved = await saveAndClose(first);
    using _heap = vi.spyOn(heap, 'hasRoomFor').mockImplementation((bytes) => hasRoom || bytes === 0);
    using report = await store.project(firstSeen, saved);
    expect([...report.now().totals.scan()].map(({ sum }) => sum)).toEqual([2, 2, 3, 4]);
    expect(errors).toMatchObject(hasRoom ? [] : [{ reason: 'CheckSkipped' }]);
  });

  it('loses the values that are erased during its verification', async () => {
    const { store, errors } = paymentStore();
    const erasing = Promise.withResolvers<void>();
    const cities = (onFold: () => void) =>
      projection({
        name: 'cities',
        sources: { users },
        tables: { cities: users },
        on: { changes: { users: (tx, { after }) => (onFold(), void (after && tx.cities.put(after))) } },
      });
    for (let i = 0; i < 5000; i++) store.transact((tx) => tx.users.put({ id: `u${i}`, city: 'York' }));
    const saved = await saveAndClose(await store.project(cities(() => {})));
    const resuming = store.project(cities(erasing.resolve), saved);
    await erasing.promise;
    await store.erase({ table: 'users', key: 'u0' });
    using report = await resuming;
    await report.waitFor(store.head);
    expect([report.now().cities.size, report.now().cities.has('u0'), errors]).toEqual([4999, false, []]);
  });
});

describe('a resume without the first batches', () => {
  const count = totalsOf(({ changes, saved }) =>
    changes.pipe(
      scan((n) => n + 1, 0),
      map((sum) => put(saved.totals, { user: 'all', sum })),
    ),
  );

  async function truncated(definition: typeof totals) {
    const made = paymentStore();
    const write = (id: string): number =>
      made.store.transact((tx) => {
        tx.users.put({ id, city: 'York' });
        tx.emit('Paid', { user: 'ada', sum: 5 });
      }).offset;
    write('u1');
    const options = await saveAndClose(await made.store.project(definition));
    made.store.compact(made.store.head + 1);
    return { ...made, write, resume: () => made.store.project(definition, options) };
  }

  it.each(Object.entries({ events: totals, changes: count }))('refuses a plain scan of %s', async (_, definition) => {
    const { write, resume } = await truncated(definition);
    using report = await resume();
    write('u2');
    await expect(report.waitFor(write('u3'))).rejects.toMatchObject(STOPPED);
    await expect(resume()).rejects.toMatchObject({ ...HIDDEN, offset: 3 });
  });

  it('gives the right rows of a correct pipeline, and leaves no subscription', async () => {
    const { definition, subscriptions } = counted(seeded);
    const { write, resume, errors } = await truncated(definition);
    write('u2');
    const report = await resume();
    await report.waitFor(write('u3'));
    expect(report.now().totals.get('ada')?.sum).toBe(15);
    report.close();
    expect([subscriptions.open, errors]).toEqual([0, []]);
  });
});
