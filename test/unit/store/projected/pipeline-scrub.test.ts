import { readSnapshot, type ProjectedStore, type Tables } from 'memoir';
import { pipeline, put } from 'memoir/folds';
import { map, scan } from 'rxjs';
import { describe, expect, it } from 'vitest';

import {
  counted,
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

describe('in production, state that shows only after 1,000 inputs', () => {
  /** The pipeline has folded a payment of 5 by ada, after those inputs. */
  async function started(otherBatches = 0) {
    const made = paymentStore({ mode: 'production' });
    for (const user of ['bob', 'cy']) made.pay(user, ...Array.from({ length: 500 }, () => 0));
    for (let i = 0; i < otherBatches; i++) made.store.transact(() => {}, { evenEmpty: true });
    made.pay('ada', 5);
    return { ...made, report: await made.store.project(totals) };
  }

  it('gives the right rows while the subscription lasts, and stops the pipeline after a replay', async () => {
    const { pay, report } = await started();
    const offset = pay('ada', 7);
    await report.waitFor(offset);
    expect(report.now().totals.get('ada')?.sum).toBe(12);
    await report.replay(offset);
    await expect(report.waitFor(offset + 1)).rejects.toMatchObject(STOPPED);
  });

  it('is found after the resume in a log that project does not wait for', async () => {
    const { store, pay, report, errors } = await started(10_000);
    const saved = await saveAndClose(report);
    const offset = pay('ada', 7);
    using resumed = await store.project(totals, saved);
    await expect(resumed.waitFor(offset + 1)).rejects.toMatchObject(STOPPED);
    expect(errors).toMatchObject([{ ...HIDDEN, offset }]);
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

  it('keeps the rows of a snapshot that differ from a new fold', async () => {
    const { store, pay, errors } = paymentStore();
    pay('ada', 1);
    const constant = totalsOf(({ events, saved }) =>
      events.pipe(map(() => put(saved.totals, { user: 'ada', sum: 50 }))),
    );
    using report = await store.project(totalsOf(seeded), await saveAndClose(await store.project(constant)));
    await report.waitFor(pay('ada', 4));
    expect([report.now().totals.get('ada')?.sum, errors]).toEqual([54, []]);
  });
});
