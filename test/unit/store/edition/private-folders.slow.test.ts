import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { claimedLogIn } from '../../../../src/storage/s3/claims/claimed-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { MemoryBucket } from '../../../support/logs/memory-bucket.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const modeOf = (dir: string): number => statSync(dir).mode & 0o777;

describe.each([
  ['the edition', { edition: 2027 }, {}, true],
  ['no edition', {}, {}, false],
  ['the rule turned off on the store', { edition: 2027, privateFolders: false }, {}, false],
  ['the rule turned off on the log', { edition: 2027 }, { privateFolders: false }, false],
  ['the option of the log alone', {}, { privateFolders: true }, true],
] as const)('new folders with %s', (_, ofStore, ofLog, isPrivate) => {
  function folders() {
    const root = testFolder();
    const at = (name: string): string => join(root, name);
    mkdirSync(at('usual'));
    const mode = isPrivate ? 0o700 : modeOf(at('usual'));
    const expectModes = (...names: readonly string[]) =>
      expect(names.map((name) => [name, modeOf(at(name))])).toEqual(names.map((name) => [name, mode]));
    return { at, expectModes, logIn: (name: string) => fileLog({ dir: at(name), fsync: 'never', ...ofLog }) };
  }

  it('of a store, its backups and a saved fork', async () => {
    const { at, expectModes, logIn } = folders();
    const log = logIn('parent/data');
    await using store = await openStore({ tables, log, ...ofStore });
    await store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    await log.backup(at('backup'));
    await log.updateBackup(at('updated'));
    using fork = await createStore({ tables, ...ofStore }).fork();
    await fork.save(logIn('fork'));
    expectModes('parent', 'parent/data', 'backup', 'updated', 'fork');
  });

  it('of tenants, their exports and imports', async () => {
    const { at, expectModes } = folders();
    await using stores = await openStores({
      tables,
      logs: fileLogs({ dir: at('all'), fsync: 'never', ...ofLog }),
      ...ofStore,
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
  await (await openStore({ edition: 2027, tables, log: fileLog({ dir }) })).close();
  expect(modeOf(dir)).toBe(0o750);
});

it('makes the folder of a claimed log private, also when it is restored from the bucket', async () => {
  const bucket = new MemoryBucket();
  const connect = () => Object.assign(bucket.otherClient(), { close() {} });
  for (const [size, name] of ['first', 'restored'].entries()) {
    const dir = join(testFolder(), name);
    const log = claimedLogIn(connect, { dir, url: bucket.url });
    await using store = await openStore({ edition: 2027, tables, log, environment: 'test' });
    expect([store.now().notes.size, modeOf(dir)]).toEqual([size, 0o700]);
    await store.transact((tx) => tx.notes.insert({ id: name }));
    await log.flush();
  }
});
