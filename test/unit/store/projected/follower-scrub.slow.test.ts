import { projection, readSnapshot, type ProjectedStore, type Tables } from 'memoir';
import { pipeline, put, scanBy } from 'memoir/folds';
import { map, reduce, scan } from 'rxjs';
import { describe, expect, it } from 'vitest';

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

describe.each(['development', 'production'] as const)('in %s, a background pipeline with a plain scan', (mode) => {
  it('is refused by project', async () => {
    const { store, pay, errors } = paymentStore({ mode });
    for (const sum of [5, 7]) pay('ada', sum);
    await expect(store.project(totals)).rejects.toMatchObject({ ...HIDDEN, offset: 2 });
    expect([errors, store.stats().subscribers]).toEqual([[], []]);
  });

  it('is refused if it waits for the end of its input', async () => {
    const { store, pay } = paymentStore({ mode });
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
    const { store, pay, errors } = paymentStore({ mode });
    pay('ada', 5);
    using report = await store.project(totals);
    await expect(report.waitFor(pay('ada', 7))).rejects.toMatchObject(STOPPED);
    expect(() => report.now()).toThrow('durable.scan');
    expect(errors).toMatchObject([HIDDEN]);
  });

  it('is refused if a batch after its snapshot needs the state from before', async () => {
    const { store, pay, errors } = paymentStore({ mode });
    pay('ada', 5);
    const saved = await saveAndClose(await store.project(totals));
    pay('ada', 7);
    await expect(store.project(totals, saved)).rejects.toMatchObject({ ...HIDDEN, offset: 2 });
    expect(errors).toEqual([]);
  });

  it('stops if a batch after its resume needs the state from before', async () => {
    const { store, pay } = paymentStore({ mode });
    pay('ada', 5);
    using report = await store.project(totals, await saveAndClose(await store.project(totals)));
    await expect(report.waitFor(pay('ada', 7))).rejects.toMatchObject(STOPPED);
  });

  it('stops after an erasure has made it subscribe again', async () => {
    const { store, pay } = paymentStore({ mode });
    store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
    pay('ada', 5);
    using report = await store.project(totals);
    await store.erase({ table: 'users', key: 'u1' });
    await expect(report.waitFor(pay('ada', 7) + 1)).rejects.toMatchObject(STOPPED);
  });

  it('from rows is built again, so that its state is right', async () => {
    const { store } = paymentStore({ mode });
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

describe('the scrub of a correct pipeline', () => {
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
    const made = paymentStore({ mode: 'production' });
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

  it('is repaired in the background if the log is long', async () => {
    const { store, options, errors, pay } = await saved(folds(1), 100_000);
    using report = await store.project(folds(2), options);
    expect(errors).toEqual([]);
    pay('ada', 1);
    await expect.poll(() => errors, { timeout: 20_000 }).toMatchObject([REPAIRED]);
    await report.waitFor(store.head);
    expect(report.now().totals.get('ada')?.sum).toBe(12);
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

describe.each(['development', 'production'] as const)('in %s, a resume without the first batches', (mode) => {
  const count = totalsOf(({ changes, saved }) =>
    changes.pipe(
      scan((n) => n + 1, 0),
      map((sum) => put(saved.totals, { user: 'all', sum })),
    ),
  );

  async function truncated(definition: typeof totals) {
    const made = paymentStore({ mode });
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
