import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { openStore } from 'memoir';
import { fileLogs, openStores } from 'memoir/stores';
import { expect, it, onTestFinished, vi } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { copiesIn } from '../../test/support/projections/copies.js';
import { NO_OVERLAP_VARIABLE } from '../src/supervisor/release-plan.js';
import { copies, tables } from './support/changed-fold.js';
import { memoir, valuesIn } from './support/memoir.js';

const definitions = join(import.meta.dirname, 'support/changed-fold.ts');
const plan = (dir: string, ...flags: string[]) => memoir('plan', dir, '--definitions', definitions, ...flags);
const row = 'a "o1" differs in release: stored 1, folded 2';

/** @param changed the projections that have version 2 */
async function folderOf(release: number, changed = ''): Promise<string> {
  const dir = testFolder();
  const projections = copiesIn(release, copies, changed) as [];
  await using store = await openStore({ tables, projections, log: fileLog({ dir }) });
  await store.transact((tx) => tx.orders.insert({ id: 'o1', release }));
  return dir;
}

it('shows a changed fold, which fails the plan only if a flag requires that', async () => {
  const dir = await folderOf(1);
  expect(await plan(dir, '--check-projections')).toMatchObject({ code: 0, out: expect.stringContaining(row) });
  expect(await plan(dir, '--check-projections', '--require-safe')).toMatchObject({ code: 7 });
  expect(await plan(dir, '--require-safe')).toMatchObject({ code: 0 });
  const required = await plan(dir, '--require-equal-projections');
  expect(required).toMatchObject({ code: 7, out: expect.stringContaining(row) });
  expect(await plan(await folderOf(2), '--require-equal-projections')).toMatchObject({ code: 0 });
  const same = await plan(await folderOf(2), '--check-projections', '--require-safe');
  expect(same).toMatchObject({ code: 0, out: expect.stringContaining('equal        the projection a') });
});

it('fails for a fold that throws only with --require-safe, since no row is proven wrong', async () => {
  const flags = ['--definitions', join(import.meta.dirname, 'support/throwing-fold.ts'), '--check-projections'];
  const dir = await folderOf(1);
  const passed = await memoir('plan', dir, ...flags, '--require-equal-projections');
  expect(passed).toMatchObject({ code: 0, out: expect.stringContaining('cannot fold') });
  expect(await memoir('plan', dir, ...flags, '--require-safe')).toMatchObject({ code: 7 });
});

it('passes another version of a projection with --require-safe only under the supervisor', async () => {
  const dir = await folderOf(1, 'a');
  expect(await plan(dir, '--require-equal-projections')).toMatchObject({ code: 0 });
  expect(await plan(dir, '--require-safe')).toMatchObject({ code: 7 });
  vi.stubEnv(NO_OVERLAP_VARIABLE, '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await plan(dir, '--check-projections', '--require-safe')).toMatchObject({ code: 0 });
  expect(await plan(await folderOf(1), '--check-projections', '--require-safe')).toMatchObject({ code: 7 });
});

it('names the tenants in which a projection differs', async () => {
  const dir = testFolder();
  for (const release of [1, 2]) {
    const projections = copiesIn(release, copies) as [];
    await using stores = await openStores({ tables, projections, logs: fileLogs({ dir }) });
    await stores.create(`team${release}`);
    await stores.use(`team${release}`, (store) => store.transact((tx) => tx.orders.insert({ id: 'o1', release })));
  }
  const ended = await plan(dir, '--check-projections', '--require-safe', '--json');
  const projections = [{ name: 'a', result: 'different', details: [`1 store (team1): ${row}`] }];
  expect([ended.code, valuesIn(ended)]).toMatchObject([7, [{ projections }]]);
});
