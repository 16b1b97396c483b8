import { expect, it } from 'vitest';

import type { Store } from '../../../model/harness/store-types.js';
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

it('refuses a batch, and a range, whose table an upgrade has read since', async () => {
  const run = await beforeUpgrade();
  await expect(run(newer, undo(2))).rejects.toMatchObject(refusal);
  const range = (store: Store) => store.undo({ from: 1, actor: 'bob' } as never, { merge: true });
  await expect(run(newer, range)).rejects.toMatchObject(refusal);
});

it('refuses it when the upgrade has left the list, and the table has another name', async () => {
  const run = await beforeUpgrade();
  await run(newer);
  const tables = { ...withoutCustomers.tables, clients: rowsWith({}, { aliases: ['customers'] }) };
  await expect(run({ tables }, undo(2))).rejects.toMatchObject(refusal);
});

it('refuses it when the table is dropped', async () => {
  const run = await beforeUpgrade();
  await expect(run({ ...withoutCustomers, drop: ['customers'] }, undo(2))).rejects.toMatchObject(refusal);
});

it('undoes a batch of other tables, and one after the upgrade', async () => {
  const run = await beforeUpgrade();
  expect(await run(newer, put('customers', { id: 'cy' }), undo(5), rowsOf('customers'))).toEqual([]);
  expect(await run(newer, undo(3), rowsOf('notes'))).toEqual([]);
});

it('refuses the batch of an upgrade, but not one whose metadata only have the same name', async () => {
  const run = await beforeUpgrade();
  await expect(run(newer, undo(4))).rejects.toMatchObject({ code: 'Conflict', reason: 'UpgradeCrossed', offset: 4 });
  const buy = (store: Store) => store.transact((tx) => tx['notes']!.delete('n'), { meta: { upgrade: 'premium' } });
  expect(await run(newer, buy, undo(5), rowsOf('notes'))).toEqual([{ id: 'n' }]);
});
