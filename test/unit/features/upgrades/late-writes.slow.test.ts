import { describe, expect, it } from 'vitest';

import { planRelease, upgrade, type MemoirError } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Store } from '../../../model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { openRelease, put, releaseFolder, type Release, type Work } from '../../../support/stores/releases.js';
import { newer, older, split, withoutCustomers } from '../../../support/stores/split-addresses.js';

const customer = (id: string) => put('customers', { id, street: 'Mill Lane' });
const note = put('notes', { id: 'n' });
const late = (batches: string) => [
  { reason: 'RowsNotUpgraded', table: 'customers', message: expect.stringContaining(`in ${batches})`) },
];

/** A folder in which the upgrade is batch 2, and the older release has done some work since. */
async function rolledBack(savesSnapshots: boolean, release: Release, ...works: Work[]) {
  const { run, log } = releaseFolder(savesSnapshots);
  await run(older, customer('ada'));
  await run(release);
  await run(older, ...works);
  const warningsOf = async (next: Release): Promise<MemoirError[]> => {
    const errors: MemoirError[] = [];
    await run({ ...next, onError: (error: MemoirError) => errors.push(error) }, note);
    return errors;
  };
  return { log, warningsOf };
}

describe.each([false, true])('after a rollback (snapshots: %s)', (snapshots) => {
  it('warns at each start of writes that the upgrade missed, until a new upgrade reads the table', async () => {
    const { log, warningsOf } = await rolledBack(snapshots, newer, note, customer('bob'), customer('cy'));
    expect((await planRelease({ ...newer, log })).warnings).toEqual([expect.stringContaining('batches 4 to 5')]);
    expect(await warningsOf(newer)).toMatchObject(late('batches 4 to 5'));
    expect(await warningsOf(newer)).toMatchObject(late('batches 4 to 5'));
    expect(await warningsOf({ ...newer, upgrades: [] })).toEqual([]);
    expect(await warningsOf({ ...newer, upgrades: [split(), split('again')] })).toEqual([]);
  });

  it('does not warn of writes to tables that the upgrade does not read', async () => {
    const { warningsOf } = await rolledBack(snapshots, newer, note);
    expect(await warningsOf(newer)).toEqual([]);
  });

  it.each([[[]], [['customers']]])('reports a table that is no longer defined (drop: %j)', async (drop) => {
    const release = { ...withoutCustomers, drop };
    const { warningsOf } = await rolledBack(snapshots, release, customer('bob'));
    expect(await warningsOf(release)).toMatchObject(late('batch 3'));
  });
});

it('warns of writes that the upgrade missed, even if the older release has compacted their batches', async () => {
  const compact = async (store: Store) => store.compact((await store.saveSnapshot()) + 1);
  const { warningsOf } = await rolledBack(false, newer, customer('bob'), customer('cy'), compact);
  expect(await warningsOf(newer)).toMatchObject(late('batches 3 to 4'));
});

it('tells releases apart that differ only in the upgrade', async () => {
  const release = { ...older, upgrades: [upgrade({ name: 'u', from: older.tables, to: older.tables, run() {} })] };
  const { warningsOf } = await rolledBack(false, release, customer('bob'));
  expect(await warningsOf(release)).toMatchObject(late('batch 3'));
});

it('does not warn of writes by a script that defines the newer tables but not the upgrade', async () => {
  const { run } = releaseFolder();
  const errors: unknown[] = [];
  await run(older, customer('ada'));
  await run(newer);
  await run({ tables: newer.tables }, put('customers', { id: 'bob' }));
  await run({ ...newer, onError: (error: unknown) => errors.push(error) });
  expect(errors).toEqual([]);
});

it('reports what an older process writes to a shared log while the newer one runs, and at its next start', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers: 'many' });
  const errors: unknown[] = [];
  const release = { ...newer, onError: (error: unknown) => errors.push(error) };
  await using old = await openRelease(older, log);
  await customer('ada')(old);
  await using running = await openRelease(release, log);
  await put('customers', { id: 'new' })(running);
  await note(old);
  await running.sync();
  expect(errors).toEqual([]);
  await customer('bob')(old);
  await running.sync();
  expect(errors.splice(0)).toMatchObject(late('batch 5'));
  await customer('cy')(old);
  await old.saveSnapshot();
  await using _ = await openRelease(release, log);
  expect(errors).toMatchObject(late('batches 5 to 6'));
});
