import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { planRelease, upgrade } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
  type Release,
} from '../../../support/stores/releases.js';
import { newer, older, split, withoutCustomers } from '../../../support/stores/split-addresses.js';

const customer = (id: string) => put('customers', { id, street: 'Mill Lane' });
const note = put('notes', { id: 'n' });
const refusal = { code: 'SchemaIncompatible', reason: 'RowsNotUpgraded', table: 'customers' };
const idle = (name: string) => upgrade({ name, from: older.tables, to: older.tables, run() {} });
/** Differs from the older release only in its upgrade. */
const sameTables = { ...older, upgrades: [idle('u')] };

/** A folder in which the upgrade is batch 2. */
async function upgraded(release: Release = newer, savesSnapshots = false) {
  const folder = releaseFolder(savesSnapshots);
  await folder.run(older, customer('ada'));
  await folder.run(release);
  return folder;
}

function manyWriters() {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });
}

describe.each([false, true])('a rollback across an upgrade (snapshots: %s)', (snapshots) => {
  it('opens, and writes only to tables that the upgrade has not read', async () => {
    const { run } = await upgraded(newer, snapshots);
    expect(await run(older, note, rowsOf('customers'))).toEqual([{ id: 'ada', street: 'Mill Lane' }]);
    const remove = (store: Store) => store.transact((tx) => tx['customers']!.delete('ada'));
    const later = (store: Store) => store.transactAsync((tx) => Promise.resolve(tx['customers']!.put({ id: 'bob' })));
    for (const write of [customer('bob'), remove, later])
      await expect(run(older, write)).rejects.toMatchObject(refusal);
    expect(await run(newer, put('customers', { id: 'cy' }), rowsOf('customers'))).toEqual([
      { id: 'ada' },
      { id: 'cy' },
    ]);
  });

  it.each([[[]], [['customers']]])('cannot write to a table that the upgrade has replaced (drop: %j)', async (drop) => {
    const { run } = await upgraded({ ...withoutCustomers, drop }, snapshots);
    await expect(run(older, customer('bob'))).rejects.toMatchObject(refusal);
  });

  it('writes once it lists the upgrade, and a further upgrade moves those rows', async () => {
    const { run } = await upgraded(newer, snapshots);
    await run({ ...older, upgrades: [idle('split')] }, customer('bob'));
    expect(await run({ ...newer, upgrades: [split(), split('again')] }, rowsOf('addresses'))).toHaveLength(2);
  });

  it('may write if only the upgrade differs, but its return then needs a further one', async () => {
    const { run, log, bytes } = await upgraded(sameTables, snapshots);
    await run(older, note, customer('bob'), customer('cy'));
    const stored = bytes();
    expect((await planRelease({ ...sameTables, log })).problems).toEqual([expect.stringContaining('in batch 4')]);
    await expect(run(sameTables)).rejects.toMatchObject({ ...refusal, offset: 4 });
    expect(bytes()).toBe(stored);
    expect(await run({ ...older, upgrades: [idle('u'), idle('v')] }, rowsOf('customers'))).toHaveLength(3);
  });
});

it('lets the older release erase rows and expire them, and the newer one return', async () => {
  let now = 1000;
  const from = { customers: rowsWith({ street: text, until: z.number().optional() }, { expires: 'until' }) };
  const first = { tables: from, clock: () => now };
  const tables = { ...from, notes: rowsWith() };
  const second = { ...first, tables, upgrades: [upgrade({ name: 'u', from, to: tables, run() {} })] };
  const { run } = releaseFolder();
  await run(first, put('customers', { id: 'ada' }, { id: 'bob', until: 2000 }, { id: 'cy' }));
  await run(second);
  now = 3000;
  await run(first, (store) => store.erase({ table: 'customers', key: 'ada' }));
  expect(await run(second, rowsOf('customers'))).toEqual([{ id: 'cy' }]);
});

it('refuses the writes of an older release that has restored an upgraded snapshot', async () => {
  const bytes = await (await upgraded()).run<Uint8Array>(newer, (store) => store.snapshot().toBytes());
  const restored = releaseFolder().run(older, note, note, (store) => store.restore(bytes), customer('bob'));
  await expect(restored).rejects.toMatchObject(refusal);
});

it('opens after a rollback that has deleted its batches, and warns that it cannot check them', async () => {
  const { run, log } = await upgraded();
  await run(newer, note);
  await run(older, put('notes', { id: 'm' }), (store) => store.saveSnapshot());
  expect((await log.compact({ keep: 0 })).floor).toBeGreaterThan(3);
  const errors: unknown[] = [];
  await run({ ...newer, onError: (error: unknown) => errors.push(error) });
  expect(errors).toMatchObject([{ reason: 'HistoryIncomplete', table: 'customers', isWarning: true }]);
});

it('accepts the writes of a script that defines the newer tables but not the upgrade', async () => {
  const { run } = await upgraded();
  await run({ tables: newer.tables }, put('customers', { id: 'bob' }));
  expect(await run(newer, rowsOf('customers'))).toHaveLength(2);
});

describe('an older process on a shared log', () => {
  it('stops writing to a table when the newer one has upgraded it', async () => {
    const log = manyWriters();
    await using old = await openRelease(older, log);
    await customer('ada')(old);
    await customer('bob')(old);
    await using running = await openRelease(newer, log);
    await expect(customer('cy')(old)).rejects.toMatchObject(refusal);
    await note(old);
    await running.sync();
    expect([rowsOf('addresses')(running).length, rowsOf('customers')(running).length]).toEqual([2, 2]);
  });

  it('is reported by the newer one if it does write, which is refused at its next start', async () => {
    const log = manyWriters();
    const errors: unknown[] = [];
    await using old = await openRelease(older, log);
    await customer('ada')(old);
    await using running = await openRelease({ ...sameTables, onError: (error: unknown) => errors.push(error) }, log);
    await customer('bob')(old);
    await customer('cy')(old);
    await running.sync();
    expect(errors).toMatchObject([{ ...refusal, offset: 3 }]);
    await expect(openRelease(sameTables, log)).rejects.toMatchObject(refusal);
  });
});
