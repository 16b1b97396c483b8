// A release that cannot read the stores does not start. See src/tenants/README.md#checking-a-release.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { fileLogs, type StoreLogs } from 'memoir/stores';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

import type { Row } from '../../random/model/harness/store-types.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { deployer, upgradeOf, useSets } from '../../support/stores/deployed-stores.js';
import { put, rowsOf, rowsWith, text } from '../../support/stores/releases.js';

const { kinds } = useSets();

const releaseWith = (fields: z.ZodRawShape, options?: object) => ({ tables: { customers: rowsWith(fields, options) } });
const first = releaseWith({ street: text });
const bad = releaseWith({ street: z.int() });
const withNote = releaseWith({ street: text, note: text });
const withIntNote = releaseWith({ street: text, note: z.int().optional() });
const migrated = { ...bad, migrate: { customers: { 2: ({ id }: Row) => ({ id, street: 1 }) } } };
const addAda = put('customers', { id: 'ada', street: 'Mill Lane' });
const addBob = put('customers', { id: 'bob', street: 7 });
const REFUSED = { code: 'SchemaIncompatible', message: expect.stringContaining('does not start') };

async function withAda(logs: StoreLogs) {
  const { deploy } = deployer(logs);
  await deploy(first, ['a', 'b'], addAda);
  // The check finds no stores, so every release is listed, as by memoir 0.6.
  const read = async () => Object.assign(await logs.read(), { async *list() {} });
  return { logs, deploy, deployUnchecked: deployer({ ...logs, read }).deploy };
}

async function recordsOf(logs: StoreLogs) {
  const catalog = await logs.read();
  const records = await catalog.releases.load(1);
  await catalog.close();
  return records;
}

describe.each(kinds)('a new release in %s', (_kind, newLogs) => {
  it('is refused and not recorded if it cannot read the stores, but starts as a script or reader', async () => {
    const { logs, deploy } = await withAda(newLogs());
    await deploy(first, ['0-empty']);
    const before = await recordsOf(logs);
    await expect(deploy(bad)).rejects.toMatchObject(REFUSED);
    await deploy({ ...bad, wake: false });
    await deploy({ ...bad, readOnly: true });
    await expect(deploy(bad)).rejects.toThrow(/store "a".*row\.street/);
    expect(await recordsOf(logs)).toEqual(before);
  });

  it('is refused if only a primary key differs, unless the stores are empty', async () => {
    const keyedBy = (primaryKey: string) => releaseWith({ street: z.string() }, { primaryKey });
    const { deploy } = deployer(newLogs());
    await deploy(keyedBy('id'), ['a'], addAda);
    await expect(deploy(keyedBy('street'))).rejects.toMatchObject(REFUSED);
    const empty = deployer(newLogs());
    await empty.deploy(keyedBy('id'), ['a']);
    await empty.deploy(keyedBy('street'), ['a'], addAda);
  });

  it('starts if no store has data', async () => {
    const { deploy } = deployer(newLogs());
    await deploy(first, ['a']);
    await expect(deploy(bad, ['a'], addBob)).resolves.toHaveLength(1);
  });

  it('is refused even if it can read a store that has missed the last release', async () => {
    const { deploy } = await withAda(newLogs());
    await deploy(withNote, ['b'], put('customers', { id: 'bob', note: 'new' }));
    await expect(deploy(withIntNote)).rejects.toMatchObject(REFUSED);
  });

  it.each([[[]], [['b']]])('starts if an incompatible release only opened, and never wrote, %j', async (names) => {
    const { deploy } = await withAda(newLogs());
    await deploy(withNote, names);
    await expect(deploy(withIntNote, ['a', 'b'])).resolves.toHaveLength(2);
  });

  it('starts with a rename, an upgrade or a step, and reads no store for that', async () => {
    const { logs, deploy } = await withAda(newLogs());
    const read = vi.fn(() => logs.read());
    const renamed = releaseWith({ road: text }, { fields: { road: { aliases: ['street'] } } });
    const upgrades = [upgradeOf('fill', renamed.tables, renamed.tables, () => {})];
    for (const release of [renamed, { ...renamed, upgrades }, migrated])
      await deployer({ ...logs, read }).deploy(release, ['a']);
    expect(read).not.toHaveBeenCalled();
    await deploy(first);
  });

  it('starts if it builds on the release that a rollback returned to', async () => {
    const { deploy } = await withAda(newLogs());
    await deploy(migrated, ['a'], addBob);
    await expect(deploy(withNote)).rejects.toMatchObject({ ...REFUSED, reason: 'ReleaseTooOld' });
    await deploy(first);
    await deploy(withNote, ['b']);
  });

  it('is checked against the stored data if the last recorded release is itself incompatible', async () => {
    const { deploy, deployUnchecked } = await withAda(newLogs());
    await deployUnchecked(bad);
    await deploy(bad);
    await expect(deploy(releaseWith({ street: z.int(), note: text }))).rejects.toMatchObject(REFUSED);
    await deploy(withNote, ['a']);
  });

  it.each([
    ['corrects', withNote, 'a'],
    ['continues', releaseWith({ street: z.int(), note: text }), 'new'],
  ])('starts if it %s a bad release that a new store has accepted', async (_how, release, name) => {
    const { deploy, deployUnchecked } = await withAda(newLogs());
    await deployUnchecked(bad, ['new'], addBob);
    await deploy(bad, ['new']);
    expect((await deploy(release, [name], rowsOf('customers')))[0]).toHaveLength(1);
  });
});

it('ignores damaged stores', async () => {
  const dir = testFolder();
  const { deploy } = await withAda(fileLogs({ dir }));
  const damage = (name: string) => {
    const folder = join(dir, 'stores', name);
    for (const file of readdirSync(folder).filter((one) => one.endsWith('.avro')))
      writeFileSync(join(folder, file), 'x'.repeat(500));
  };
  damage('a');
  await expect(deploy(bad)).rejects.toThrow('store "b"');
  damage('b');
  await deploy(bad);
});
