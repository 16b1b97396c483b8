import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { openStore, table } from 'memoir';
import { claimedLog, restoreBackup, updateBackup } from 'memoir/s3';
import { fileLogs, openStores, type StoreLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';

import { golden, memoir } from '../../../../cli/test/support/memoir.js';
import { FakeS3 } from '../../../support/databases/fake-s3.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const url = 's3://backups/acme';
const id = z.number();
const onError = () => undefined;

async function firstRelease(logs: StoreLogs): Promise<void> {
  await using stores = await openStores({ tables: { notes: table(z.object({ id }), { primaryKey: 'id' }) }, logs });
  await stores.use('acme', (store) => store.transact((tx) => tx.notes.insert({ id: 1 })), { create: true });
}

/** Only the second release knows the default, from which the third computes its value. */
async function laterReleases(logs: StoreLogs): Promise<void> {
  const notes = table(z.object({ id, hours: z.number() }), { primaryKey: 'id', fields: { hours: { default: 1 } } });
  await (await openStores({ tables: { notes }, logs, onError })).close();
  await (await thirdRelease(logs)).close();
}

function thirdRelease(logs: StoreLogs) {
  const notes = table(z.object({ id, minutes: z.number() }), { primaryKey: 'id' });
  const step = (old: { id: number; hours: number }) => ({ id: old.id, minutes: old.hours * 60 });
  return openStores({ tables: { notes }, migrate: { notes: { 2: step } }, logs, onError });
}

async function minutesIn(dir: string) {
  await using stores = await thirdRelease(fileLogs({ dir }));
  return await stores.use('acme', (store) => store.now().notes.get(1)?.minutes);
}

async function succeed(...args: string[]): Promise<void> {
  expect(await memoir(...args, '--store', 'acme')).toMatchObject({ code: 0 });
}

it.each([
  ['a folder', 'S3'],
  ['a folder', 'a new backup'],
  ['a folder', 'an updated backup'],
  ['PostgreSQL', 'a new backup'],
  ['PostgreSQL', 'an updated backup'],
])('restores a tenant from %s through %s, with the releases that it has missed', async (source, kind) => {
  await FakeS3.start();
  const data = source === 'a folder' ? testFolder() : await createDatabase();
  const logs = source === 'a folder' ? fileLogs({ dir: data }) : postgresLogs({ connectionString: data });
  const backup = kind === 'S3' ? url : testFolder();
  const flags = kind === 'an updated backup' ? ['--update'] : [];
  await firstRelease(logs);
  if (kind !== 'a new backup') await succeed('backup', data, backup, ...flags);
  await laterReleases(logs);
  await succeed('backup', data, backup, ...flags);
  const restored = testFolder();
  await succeed('restore', backup, restored);
  expect(await minutesIn(restored)).toBe(60);
});

it('adds the missing release records when a newer tenant backup is restored beside an older one', async () => {
  await FakeS3.start();
  const dir = testFolder();
  const restored = testFolder();
  await firstRelease(fileLogs({ dir }));
  await updateBackup({ dir, url, store: 'acme' });
  await restoreBackup({ dir: restored, url, store: 'older' });
  await laterReleases(fileLogs({ dir }));
  await updateBackup({ dir, url, store: 'acme' });
  await restoreBackup({ dir: restored, url, store: 'acme' });
  expect(await minutesIn(restored)).toBe(60);
});

it('refuses a restore into a set with other releases, and warns of such an import', async () => {
  const backup = golden('dormant-tenant');
  const dir = testFolder();
  await using stores = await thirdRelease(fileLogs({ dir }));
  const onWarning = vi.fn<(warning: Error) => void>();
  await stores.import('imported', backup, { onWarning });
  expect(onWarning.mock.calls).toMatchObject([[{ reason: 'ReleasesMissed' }]]);
  await stores.close();
  const refusal = { code: 3, err: expect.stringContaining('closed during release 2 ') };
  expect(await memoir('restore', backup, dir, '--store', 'acme')).toMatchObject(refusal);
});

it('restores the golden backup, but not without its releases', async () => {
  const backup = golden('dormant-tenant');
  const dir = testFolder();
  await succeed('restore', backup, dir);
  expect(await minutesIn(dir)).toBe(60);
  rmSync(join(backup, 'set-releases'));
  expect((await memoir('restore', backup, testFolder(), '--store', 'acme')).err).toContain('set-releases');
});

it('restores tenants into one root in parallel', async () => {
  await FakeS3.start();
  await updateBackup({ dir: golden('dormant-tenant'), url });
  const dir = testFolder();
  const onWarning = vi.fn<(warning: Error) => void>();
  await Promise.all(['a', 'b', 'acme'].map((store) => restoreBackup({ dir, url, store, onWarning })));
  expect([await minutesIn(dir), onWarning.mock.calls]).toEqual([60, []]);
});

it('refuses a dormant tenant as a single store in memoir/s3, and warns in the command', async () => {
  await FakeS3.start();
  const backup = golden('dormant-tenant');
  await updateBackup({ dir: backup, url });
  const dir = testFolder();
  const refusal = { reason: 'ReleasesMissed' };
  for (const at of [undefined, 1]) await expect(restoreBackup({ dir, url, at })).rejects.toMatchObject(refusal);
  const tables = { notes: table(z.object({ id }), { primaryKey: 'id' }) };
  await expect(openStore({ tables, log: claimedLog({ dir, url }) })).rejects.toMatchObject(refusal);
  expect(readdirSync(dir)).toEqual([]);
  const warned = { code: 0, err: expect.stringContaining('closed during release 2 ') };
  for (const from of [backup, url]) expect(await memoir('restore', from, testFolder())).toMatchObject(warned);
  expect(await memoir('restore', backup, await createDatabase(), '--log', 'acme')).toMatchObject(warned);
});
