import { expect, it } from 'vitest';

import type { Store } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';
import { newer, older, withoutCustomers } from '../../../support/stores/split-addresses.js';

const refusal = { code: 'Conflict', reason: 'UpgradeCrossed', table: 'customers', offset: 2 };
const undo = (offset: number) => (store: Store) => store.undo(offset);

/** Batch 2 deletes a customer, and batch 3 adds a note. */
async function beforeUpgrade() {
  const { run } = releaseFolder(true);
  const remove = (store: Store) => store.transact((tx) => tx['customers']!.delete('ada'), { meta: { actor: 'bob' } });
  await run(older, put('customers', { id: 'ada', street: 'Mill Lane' }), remove, put('notes', { id: 'n' }));
  return run;
}

it('refuses to undo a batch or a range if a later upgrade has read its table', async () => {
  const run = await beforeUpgrade();
  await expect(run(newer, undo(2))).rejects.toMatchObject(refusal);
  const range = (store: Store) => store.undo({ from: 1, actor: 'bob' } as never, { merge: true });
  await expect(run(newer, range)).rejects.toMatchObject(refusal);
});

it('refuses the undo even after the upgrade is removed from `upgrades` and the table is renamed', async () => {
  const run = await beforeUpgrade();
  await run(newer);
  const tables = { ...withoutCustomers.tables, clients: rowsWith({}, { aliases: ['customers'] }) };
  await expect(run({ tables, retired: ['clients.street'] }, undo(2))).rejects.toMatchObject(refusal);
});

it('refuses the undo even after the table that the upgrade has read is dropped', async () => {
  const run = await beforeUpgrade();
  await expect(run({ ...withoutCustomers, drop: ['customers'] }, undo(2))).rejects.toMatchObject(refusal);
});

it('undoes a batch of other tables, and one after the upgrade', async () => {
  const run = await beforeUpgrade();
  expect(await run(newer, put('customers', { id: 'cy' }), undo(5), rowsOf('customers'))).toEqual([]);
  expect(await run(newer, undo(3), rowsOf('notes'))).toEqual([]);
});

it("refuses to undo an upgrade's batch, but undoes a user's batch that has `upgrade` in its meta", async () => {
  const run = await beforeUpgrade();
  await expect(run(newer, undo(4))).rejects.toMatchObject({ code: 'Conflict', reason: 'UpgradeCrossed', offset: 4 });
  const buy = (store: Store) => store.transact((tx) => tx['notes']!.delete('n'), { meta: { upgrade: 'premium' } });
  expect(await run(newer, buy, undo(5), rowsOf('notes'))).toEqual([{ id: 'n' }]);
});
