import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table, type LogPlan } from '../../../src/entries/index.js';
import { fileLog, writeSnapshot } from '../../../src/entries/log-file.js';
import { claimedLog, restoreBackup, updateBackup } from '../../../src/entries/s3.js';
import { postgresLogs } from '../../../src/entries/stores-postgres.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { FakeS3 } from '../../support/databases/fake-s3.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { expectPrivate, modeOf, publicFolder } from '../../support/folders/private-modes.js';
import { testFolder } from '../../support/folders/temporary-folders.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const url = 's3://backups/notes';

async function writeNotes(log: LogPlan): Promise<void> {
  await using store = await openStore({ tables, log, environment: 'test' });
  for (const id of ['a', 'b']) await store.transact((tx) => tx.notes.insert({ id: `${id}${store.head}` }));
  await store.saveSnapshot();
}

describe('only the owner can read', () => {
  it("a store's folder, and the parents that were missing", async () => {
    const root = publicFolder();
    await writeNotes(fileLog({ dir: join(root, 'parent/data') }));
    expectPrivate(root, ['parent']);
  });

  it.each([false, true])('new files in an existing folder, which keeps its mode (sync: %s)', async (sync) => {
    const dir = publicFolder();
    const store = await openStore({ tables, log: fileLog({ dir, segmentBytes: 1 }), sync: sync as false });
    for (const id of ['a', 'b', 'c']) await store.transact((tx) => tx.notes.insert({ id }));
    await store.saveSnapshot();
    await store.close();
    expectPrivate(dir, readdirSync(dir));
    expect(modeOf(dir)).toBe('755');
  });

  it('a log, its backups and restored folders, without a store', async () => {
    const root = publicFolder();
    const at = (name: string): string => join(root, name);
    await (await fileLog({ dir: at('bare') }).open()).close();
    await writeNotes(fileLog({ dir: at('data') }));
    await fileLog({ dir: at('data') }).backup(at('backup'));
    await fileLog({ dir: at('data') }).updateBackup(at('updated'));
    await writeNotes(fileLog({ dir: at('data') }));
    await fileLog({ dir: at('data') }).updateBackup(at('updated'));
    await fileLog({ dir: at('restored') }).restore(at('backup'));
    await fileLog({ dir: at('earlier') }).restore(at('updated'), { at: 2 });
    expectPrivate(root, ['bare', 'data', 'backup', 'updated', 'restored', 'earlier']);
  });

  it('the files that a restore writes to an existing folder', async () => {
    const [source, dir] = [testFolder(), join(publicFolder(), 'data')];
    await writeNotes(fileLog({ dir: source }));
    mkdirSync(dir);
    await fileLog({ dir }).restore(source);
    expectPrivate(dir, readdirSync(dir));
    expect(modeOf(dir)).toBe('755');
  });

  it('a saved fork, and a snapshot file', async () => {
    const root = publicFolder();
    const store = createStore({ tables });
    store.transact((tx) => tx.notes.insert({ id: 'a' }));
    using fork = await store.fork();
    await fork.save(fileLog({ dir: join(root, 'fork') }));
    await writeSnapshot(join(root, 'state.avro'), store.snapshot());
    expectPrivate(root, ['fork', 'state.avro']);
  });

  it('tenants, their exports and imports', async () => {
    const root = publicFolder();
    {
      await using stores = await openStores({ tables, logs: fileLogs({ dir: join(root, 'all') }) });
      await stores.create('empty');
      await stores.use('a', (store) => store.transact((tx) => tx.notes.insert({ id: 'a' })), { create: true });
      await stores.export('a', join(root, 'export'));
      await stores.import('b', join(root, 'export'));
    }
    expectPrivate(root, ['all', 'export']);
  });

  it('exports of tenants from PostgreSQL', async () => {
    const root = publicFolder();
    await using stores = await openStores({ tables, logs: postgresLogs({ connectionString: await createDatabase() }) });
    await stores.create('empty');
    await stores.use('a', (store) => store.transact((tx) => tx.notes.insert({ id: 'a' })), { create: true });
    for (const name of ['a', 'empty']) await stores.export(name, join(root, name));
    expectPrivate(root, ['a', 'empty']);
  });

  it('downloads from S3', async () => {
    await FakeS3.start();
    const root = publicFolder();
    const at = (name: string): string => join(root, name);
    await writeNotes(fileLog({ dir: at('data') }));
    await updateBackup({ dir: at('data'), url });
    await restoreBackup({ url, dir: at('whole') });
    await restoreBackup({ url, dir: at('earlier'), at: 2 });
    await restoreBackup({ url, dir: at('tenants'), store: 'a' });
    expectPrivate(root, ['data', 'whole', 'earlier', 'tenants']);
  });

  it('the folder of a claimed log, also when it comes from the bucket', async () => {
    await FakeS3.start();
    const root = publicFolder();
    const [first, second] = ['first', 'second'].map((name) => claimedLog({ dir: join(root, name), url }));
    await writeNotes(first!);
    await writeNotes(second!);
    expect(second!.origin()).toBe('handover');
    expectPrivate(root, ['first', 'second']);
  });
});

const unknown = { privateFolders: true } as object;

it.each<readonly [string, (dir: string) => unknown]>([
  ['fileLog', (dir) => fileLog({ dir, ...unknown })],
  ['fileLogs', (dir) => fileLogs({ dir, ...unknown })],
  ['claimedLog', (dir) => claimedLog({ dir, url, ...unknown })],
  ['restoreBackup', (dir) => restoreBackup({ dir, url, ...unknown })],
  ['openStore', (dir) => openStore({ tables, log: fileLog({ dir }), ...unknown })],
  ['openStores', (dir) => openStores({ tables, logs: fileLogs({ dir }), ...unknown })],
])('%s has no option privateFolders', async (_, call) => {
  await FakeS3.start();
  const dir = testFolder();
  await expect(Promise.resolve(dir).then(call)).rejects.toThrow(
    /has no option "privateFolders"|^privateFolders: unknown option/,
  );
  expect(readdirSync(dir)).toEqual([]);
});
