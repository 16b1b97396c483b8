import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { fileLogs } from 'memoir/stores';
import { expect, it, vi } from 'vitest';

import { POLL_MS, SILENCE_MS } from '../../../src/storage/file/lock/previous-owner.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { openTeams, until } from '../../support/stores/teams.js';
import { copyFolder } from '../../support/logs/copy-folder.js';

async function rootWith(...names: string[]) {
  const dir = testFolder();
  const { teams, remind } = await openTeams(fileLogs({ dir }));
  for (const name of names) await remind(name, 't', 1e9);
  await teams.close();
  return { dir, logs: fileLogs({ dir }) };
}

it('uses folder names that differ in more than case, and that Windows allows', async () => {
  const { dir } = await rootWith('a', 'A', 'nul', '../é');
  expect(readdirSync(join(dir, 'stores')).sort()).toEqual(['%2e%2e%2f%c3%a9', '%41', '%6eul', 'a']);
});

it('refuses a root that is in use, the log of one store, and wrong options', async () => {
  const { dir, logs } = await rootWith('a');
  await openTeams(logs);
  await expect(openTeams(logs)).rejects.toMatchObject({ code: 'LogLocked' });
  await expect(openTeams(fileLogs({ dir: join(dir, 'stores/a') }))).rejects.toMatchObject({ code: 'LogNotEmpty' });
  for (const path of ['idleMs', 'snapshot', 'logs', 'tabels'])
    await expect(openTeams(logs, { [path]: -1 })).rejects.toMatchObject({ code: 'DefinitionInvalid', path });
});

it('fails only the callers of a damaged store, reads it once for them, and can delete it', async () => {
  const { dir, logs } = await rootWith('bad', 'good');
  const bad = join(dir, 'stores/bad');
  for (const file of readdirSync(bad)) if (file.endsWith('.avro')) writeFileSync(join(bad, file), 'x'.repeat(999));
  const { teams, ids } = await openTeams(logs);
  const outcomes = await Promise.all(['bad', 'bad', 'good'].map((name) => ids(name).catch(({ code }) => code)));
  expect([outcomes, teams.stats().failed, await teams.delete('bad')]).toEqual([
    ['FormatUnknown', 'FormatUnknown', []],
    1,
    true,
  ]);
});

it('completes a deletion that a crash has interrupted', async () => {
  const { dir, logs } = await rootWith('gone');
  writeFileSync(join(dir, 'deleted/gone'), '');
  const { teams } = await openTeams(logs);
  expect(await teams.has('gone')).toBe(false);
  const traces = () => readdirSync(dir, { recursive: true }).filter((path) => path.includes('gone'));
  await until(() => expect(traces()).toEqual([join('tombstones', 'gone')]));
  await expect(teams.create('gone')).rejects.toMatchObject({ reason: 'StoreDeleted' });
});

it('refuses the name in a stored tombstone, until a restore puts a store there', async () => {
  const { dir, logs } = await rootWith('other');
  cpSync(join(root, 'test/compatibility/golden/deleted-tenant'), dir, { recursive: true });
  const first = await openTeams(logs);
  await expect(first.teams.create('Acme')).rejects.toMatchObject({ reason: 'StoreDeleted' });
  await first.add('acme', '1');
  const backup = await first.teams.export('acme', join(testFolder(), 'copy'));
  await first.teams.close();
  await fileLog({ dir: join(dir, 'stores/%41cme') }).restore(backup.dir);
  expect(await (await openTeams(logs)).ids('Acme')).toEqual(['1']);
});

it("waits once for a dead process's lock to expire, not once for each store that it had open", async () => {
  const { dir, logs } = await rootWith();
  await (await openTeams(logs)).add('a', '1');
  // The locks of a copy get no heartbeats, like those of a container that was killed.
  const copy = testFolder();
  await copyFolder(dir, copy);
  using timers = vi.spyOn(globalThis, 'setTimeout');
  const expiries = () =>
    Math.floor((timers.mock.calls.filter(([, ms]) => ms === POLL_MS).length * POLL_MS) / SILENCE_MS);
  const { ids } = await openTeams(fileLogs({ dir: copy }));
  expect(expiries()).toBe(1);
  expect(await ids('a')).toEqual(['1']);
  expect(expiries()).toBe(1);
});
