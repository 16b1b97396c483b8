import { projection, readSnapshot } from 'memoir';
import { describe, expect, it } from 'vitest';

import { events, paymentStore, tables } from '../../../support/stores/payment-pipelines.js';

const totals = (refused?: string) =>
  projection({
    name: 'totals',
    events,
    tables,
    on: {
      Paid(tx, { data }) {
        if (data.user === refused) throw new Error('refused');
        tx.totals.put(data);
      },
    },
  });
const NO_RETRY = { retry: { times: 0 } };

/** A snapshot that lacks the payment of bob. */
async function saved() {
  const { store, pay } = paymentStore();
  for (const user of ['ada', 'bob', 'cy']) pay(user, 1);
  using first = await store.project(totals('bob'), { ...NO_RETRY, parkedMax: 1 });
  return { store, snapshot: await readSnapshot(await first.snapshot().toBytes()) };
}

describe('a snapshot with more parked batches than parkedMax', () => {
  it('is replaced by a new build', async () => {
    const { store, snapshot } = await saved();
    await expect(store.project(totals('bob'), { ...NO_RETRY, snapshot })).rejects.toMatchObject({ offset: 2 });
    using report = await store.project(totals(), { snapshot });
    expect([report.now().totals.size, report.parked]).toEqual([3, []]);
  });

  it('is refused if the first batches are gone, and opens with the parkedMax that the error names', async () => {
    const { store, snapshot } = await saved();
    store.compact(4);
    await expect(store.project(totals(), { snapshot })).rejects.toThrow('`parkedMax` of at least 1');
    using report = await store.project(totals(), { snapshot, parkedMax: 1 });
    expect([report.now().totals.size, report.parked]).toMatchObject([2, [{ offset: 2 }]]);
  });
});

it('a projection does not skip a batch from before its snapshot for one that follows it', async () => {
  const { store, pay } = paymentStore();
  for (const user of ['ada', 'bob']) pay(user, 1);
  using first = await store.project(totals());
  const snapshot = await readSnapshot(await first.snapshot().toBytes());
  using report = await store.project(totals('bob'), { snapshot });
  const copies = projection({
    name: 'copies',
    sources: tables,
    tables: { copies: tables.totals },
    on: { changes: { totals: (tx, { after }) => void tx.copies.put(after!) } },
  });
  await expect(report.project(copies)).rejects.toMatchObject({ code: 'ProjectionFailed', offset: 2 });
});
