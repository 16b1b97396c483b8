import { chmodSync, statSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { claimedLogIn } from '../../../src/storage/s3/claims/claimed-log.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { MemoryBucket } from '../../support/logs/memory-bucket.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const modeOf = (dir: string): number => statSync(dir).mode & 0o777;

describe('new folders are private: those', () => {
  function folders() {
    const root = testFolder();
    const at = (name: string): string => join(root, name);
    const expectModes = (...names: readonly string[]) =>
      expect(names.map((name) => [name, modeOf(at(name))])).toEqual(names.map((name) => [name, 0o700]));
    return { at, expectModes, logIn: (name: string) => fileLog({ dir: at(name), fsync: 'never' }) };
  }

  it('of a store, its backups and a saved fork', async () => {
    const { at, expectModes, logIn } = folders();
    const log = logIn('parent/data');
    await using store = await openStore({ tables, log });
    await store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    await log.backup(at('backup'));
    await log.updateBackup(at('updated'));
    using fork = await createStore({ tables }).fork();
    await fork.save(logIn('fork'));
    expectModes('parent', 'parent/data', 'backup', 'updated', 'fork');
  });

  it('of tenants, their exports and imports', async () => {
    const { at, expectModes } = folders();
    await using stores = await openStores({
      tables,
      logs: fileLogs({ dir: at('all'), fsync: 'never' }),
    });
    await stores.create('a');
    await stores.use('a', (store) => store.transact((tx) => tx.notes.insert({ id: 'n1' })));
    await stores.export('a', at('export'));
    await stores.import('b', at('export'));
    expectModes('all', 'all/stores/a', 'all/stores/b', 'export');
  });
});

it('keeps the mode of an existing folder', async () => {
  const dir = testFolder();
  chmodSync(dir, 0o750);
  await (await openStore({ tables, log: fileLog({ dir }) })).close();
  expect(modeOf(dir)).toBe(0o750);
});

it('makes the folder of a claimed log private, also when it is restored from the bucket', async () => {
  const bucket = new MemoryBucket();
  const connect = () => Object.assign(bucket.otherClient(), { close() {} });
  for (const [size, name] of ['first', 'restored'].entries()) {
    const dir = join(testFolder(), name);
    const log = claimedLogIn(connect, { dir, url: bucket.url });
    await using store = await openStore({ tables, log, environment: 'test' });
    expect([store.now().notes.size, modeOf(dir)]).toEqual([size, 0o700]);
    await store.transact((tx) => tx.notes.insert({ id: name }));
    await log.flush();
  }
});
