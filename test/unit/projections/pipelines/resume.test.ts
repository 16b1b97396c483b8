import { projection, readSnapshot } from 'memoir';
import { expect, it } from 'vitest';

import { events, keyed, paymentStore, tables, totalsOf } from '../../../support/stores/payment-pipelines.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const totals = totalsOf(keyed);
const save = async (store: { snapshot(): { toBytes(): Promise<Uint8Array> } }) => ({
  snapshot: await readSnapshot(await store.snapshot().toBytes()),
});

it('refuses a snapshot from before an erasure if the projection cannot be rebuilt', async () => {
  const { store, pay } = paymentStore({ keep: { batches: 10 } });
  const folds = projection({ name: 'folds', events, tables, on: { Paid: (tx, { data }) => void tx.totals.put(data) } });
  const [piped, folded] = [await store.project(totals), await store.project(folds)];
  store.transact((tx) => tx.users.put({ id: 'u1', city: 'Lovelace' }));
  for (let i = 0; i < 50; i++) await Promise.all([piped.waitFor(pay('Lovelace', 1)), folded.waitFor(store.head)]);
  const old = { piped: await save(piped), folded: await save(folded) };
  const eraseIn = [{ place: 'projection:totals', by: 'user' }];
  await eraseAsAdvised(store, { table: 'users', key: 'u1' }, { texts: ['Lovelace'], eraseIn });
  await expect(store.project(totals, old.piped)).rejects.toMatchObject({ reason: 'HistoryErased' });
  await expect(store.project(folds, old.folded)).rejects.toMatchObject({ reason: 'HistoryErased' });
  expect((await store.project(folds, { ...old.folded, undoErasures: true })).now().totals.size).toBe(1);
  await piped.waitFor(store.head);
  expect((await store.project(totals, await save(piped))).now().totals.has('Lovelace')).toBe(false);
});

it('resumes after a restore only from the position of the backup', async () => {
  const { store, pay } = paymentStore();
  const other = paymentStore();
  pay('ada', 3);
  other.pay('ada', 50);
  const running = await store.project(totals);
  const [exact, backup] = [await save(running), await save(store)];
  await running.waitFor(pay('ada', 100));
  const later = await save(running);
  await store.restore(backup.snapshot);
  await expect(running.waitFor(pay('ada', 4))).rejects.toThrow('at the offset of the backup');
  await expect(store.project(totals, later)).rejects.toMatchObject({ code: 'LineageChanged' });
  expect((await store.project(totals, exact)).now().totals.get('ada')?.sum).toBe(7);
  await store.restore((await save(other.store)).snapshot);
  await expect(store.project(totals, exact)).rejects.toMatchObject({ code: 'LineageChanged' });
});
