// What the catalog of many stores keeps about their releases.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { loadReleases } from 'memoir/internal';
import { fileLog } from 'memoir/log/file';
import { fileLogs } from 'memoir/stores';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import type { Store } from '../../random/model/harness/store-types.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { deployer, upgradeOf, useSets, write } from '../../support/stores/deployed-stores.js';
import { rowsOf, rowsWith, text } from '../../support/stores/releases.js';

const { kinds } = useSets();

const BOTH = ['busy', 'quiet'];
const withStreets = { customers: rowsWith({ street: text }) };
const addAda = write((tx) => tx['customers']!.insert({ id: 'ada', street: 'Mill Lane' }));

describe.each(kinds)('the list of releases in %s', (_kind, newLogs) => {
  it.each([
    ['lacks only the drop', { tables: { customers: rowsWith() } }],
    ['keeps the field', { tables: { customers: rowsWith({ street: text, note: text }) } }],
  ])('applies a spared drop whose release has returned after a patch that %s', async (_, patch) => {
    const { deploy } = deployer(newLogs());
    const dropping = { tables: { customers: rowsWith() }, drop: ['customers.street'] };
    await deploy({ tables: withStreets }, ['quiet'], addAda);
    await deploy(dropping);
    const spared = await deploy({ tables: withStreets }, ['quiet'], rowsOf('customers'));
    expect(spared).toEqual([[{ id: 'ada', street: 'Mill Lane' }]]);
    await deploy(patch, ['quiet']);
    await deploy(dropping);
    const reusing = { tables: { customers: rowsWith({ street: z.int().optional() }) } };
    expect(await deploy(reusing, ['quiet'], rowsOf('customers'))).toEqual([[{ id: 'ada' }]]);
  });

  it('does not count a script as a release, unless no process wakes stores', async () => {
    const renamed = { tables: { customers: rowsWith({ road: text }, { fields: { road: { aliases: ['street'] } } }) } };
    const last = { tables: { customers: rowsWith({ road: text }) }, retired: ['customers.street'] };
    for (const wake of [true, false]) {
      const { deploy } = deployer(newLogs());
      await deploy({ tables: withStreets, wake }, ['quiet'], addAda);
      await deploy({ ...renamed, wake: false });
      const row = wake ? { id: 'ada' } : { id: 'ada', road: 'Mill Lane' };
      expect(await deploy({ ...last, wake }, ['quiet'], rowsOf('customers'))).toEqual([[row]]);
    }
  });

  it('omits a release that failed to open any store, including its defaults and upgrades', async () => {
    const { deploy, errors } = deployer(newLogs());
    const withLevel = (level: string) => ({
      customers: rowsWith({ street: text, level: text }, { fields: { level: { default: level } } }),
    });
    const tables = withLevel('wrong');
    const upgrades = [upgradeOf('check', withStreets, tables, () => expect.unreachable())];
    await deploy({ tables: withStreets }, BOTH, addAda);
    await expect(deploy({ tables, upgrades }, ['busy'])).rejects.toThrow('not to be reached');
    const rows = await deploy({ tables: withLevel('right') }, BOTH, rowsOf('customers'));
    expect(rows).toMatchObject([[{ level: 'right' }], [{ level: 'right' }]]);
    expect(errors).not.toContainEqual(expect.objectContaining({ isWarning: true }));
  });

  it('does not report a field that was in use again after a rollback', async () => {
    const { deploy, errors } = deployer(newLogs());
    await deploy({ tables: withStreets }, BOTH, addAda);
    await deploy({ tables: { customers: rowsWith() }, retired: ['customers.street'] }, ['busy']);
    await deploy({ tables: withStreets }, ['busy']);
    await deploy({ tables: { customers: rowsWith({ street: text, note: text }) } }, BOTH);
    expect(errors).toEqual([]);
  });

  it('has one order when processes of several releases start at once', async () => {
    const logs = newLogs();
    const { deploy } = deployer(logs);
    const releases = ['a', 'b', 'a', 'c'].map((name) => ({ tables: { [name]: rowsWith() } }));
    if (logs.isShared) await Promise.all(releases.map((release) => deploy(release)));
    else for (const release of releases) await deploy(release);
    const catalog = await logs.read();
    const listed = await loadReleases(catalog.releases);
    expect(listed.map(({ tables }) => tables[0]!.name).toSorted()).toEqual(['a', 'b', 'c']);
    await catalog.close();
  });
});

it('does not let the drops of old releases destroy an imported store', async () => {
  const set = testFolder();
  const { deploy, start } = deployer(fileLogs({ dir: set }));
  await deploy({ tables: { notes: rowsWith() } });
  // Versions up to 0.12 could record `drop: 'all'`.
  const record = join(set, 'releases/1');
  writeFileSync(record, JSON.stringify({ ...(JSON.parse(readFileSync(record, 'utf8')) as object), drop: 'all' }));
  const dir = testFolder();
  const tables = { ...withStreets, notes: rowsWith() };
  await using single = await openStore({ tables: { ...tables, tags: rowsWith() }, log: fileLog({ dir }) });
  await addAda(single as unknown as Store);
  const teams = await start({ tables });
  await teams.import('acme', dir);
  expect(await teams.use('acme', rowsOf('customers'))).toHaveLength(1);
});

it('forgets a release whose record is removed, and names one that is damaged', async () => {
  const dir = testFolder();
  const { deploy } = deployer(fileLogs({ dir }));
  await deploy({ tables: withStreets }, ['quiet'], addAda);
  await deploy({ tables: { notes: rowsWith() }, drop: ['customers'] });
  const mended = { tables: { ...withStreets, notes: rowsWith() } };
  await deploy(mended);
  writeFileSync(join(dir, 'releases/2'), '{"tables"');
  await expect(deploy(mended)).rejects.toMatchObject({
    code: 'Damaged',
    message: expect.stringContaining('record 2'),
  });
  rmSync(join(dir, 'releases/2'));
  expect((await deploy(mended, ['quiet'], rowsOf('customers')))[0]).toHaveLength(1);
  expect(readdirSync(join(dir, 'releases'))).toEqual(['1', '3', '4']);
});

it('reports a warning about the program for the first store only', async () => {
  const onError = vi.fn();
  const { deploy } = deployer(fileLogs({ dir: testFolder() }));
  await deploy({ tables: withStreets }, BOTH, addAda);
  const fill = upgradeOf('fill', withStreets, withStreets, () => {});
  await deploy({ tables: withStreets, upgrades: [fill] });
  await deploy({ tables: withStreets, onError }, BOTH);
  expect(onError.mock.calls).toMatchObject([[{ isWarning: true }, 'busy']]);
});

it('reports a limit for each store that reaches it', async () => {
  const onError = vi.fn();
  const { deploy } = deployer(fileLogs({ dir: testFolder() }));
  await deploy({ tables: withStreets, limits: { rows: 1 }, onError }, BOTH, addAda);
  expect(onError.mock.calls).toMatchObject(BOTH.map((name) => [{ reason: 'QuotaReached' }, name]));
});
