import { existsSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { createStore, openReplica, openStore, planRelease, readLog, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

/** Options that stores of 0.12 took, each with a value that they accepted. To ignore one would hide a changed rule. */
const UNKNOWN = {
  edition: 2027.1,
  updateCopy: 'shallow',
  freezeRows: false,
  readOnlyDates: true,
  undefinedInPatch: 'clear',
  requireStableRows: false,
  requireFreshProjections: true,
  hideErased: false,
  incrementalErasure: true,
  requireRetain: false,
  requireEnvironment: false,
  requireSubscriptionEnvironment: true,
  requireDropList: false,
  requirePersonal: true,
  privateFolders: true,
  evenEmpty: true,
  erasures: 'handled',
};

const newSharedLog = () => sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'notes' });

it.each<[string, (options: object, dir: string) => unknown]>([
  ['createStore of memoir/core', (options) => createCoreStore({ tables, ...options })],
  ['createStore', (options) => createStore({ tables, ...options })],
  ['openStore', (options, dir) => openStore({ tables, ...options, log: fileLog({ dir }) })],
  ['a synchronous store', (options, dir) => openStore({ tables, ...options, log: fileLog({ dir }), sync: true })],
  ['a standby', (options, dir) => openStore({ tables, ...options, log: fileLog({ dir }), standby: true })],
  ['a shared store', (options) => openStore({ tables, ...options, log: newSharedLog(), retain: 'all' })],
  ['a read-only store', (options, dir) => openStore({ tables, ...options, log: fileLog({ dir }), readOnly: true })],
  ['openStores', (options, dir) => openStores({ tables, ...options, logs: fileLogs({ dir }) })],
  ['read-only stores', (options, dir) => openStores({ tables, ...options, logs: fileLogs({ dir }), readOnly: true })],
  ['openReplica', (options) => openReplica({ tables, ...options })],
  ['fork', (options) => createStore({ tables }).fork(options)],
  ['fork with tables', (options) => createStore({ tables }).fork({ tables, ...options })],
  ['planRelease', (options, dir) => planRelease({ tables, ...options, log: fileLog({ dir }) })],
  ['readLog', (options, dir) => readLog({ tables, ...options, log: fileLog({ dir }) }).next()],
])('%s refuses each unknown option, and creates no folder', async (_, open) => {
  const dir = join(testFolder(), 'data');
  for (const [path, value] of Object.entries(UNKNOWN))
    await expect(Promise.resolve().then(() => open({ [path]: value }, dir))).rejects.toMatchObject({
      code: 'DefinitionInvalid',
      path,
      message: expect.stringContaining(`${path}: unknown option`),
    });
  expect(existsSync(dir)).toBe(false);
});
