import { writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog, type Disk, type FileLogOptions } from 'memoir/log/file';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { nodeDisk } from '../../../../src/storage/file/host/node-disk.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

vi.mock('node:fs', { spy: true });

const tables = { items: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

let dir: string;
beforeEach(() => {
  dir = testFolder();
  // With a clock that stands still, every disk is fast enough for blocking writes.
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
});
afterEach(restoreMocks);

function restoreMocks() {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
}

/** A store on the real disk that counts the writes to its log, and those that were done when the call returned. */
async function open(options: Partial<FileLogOptions> = {}, base = nodeDisk) {
  const counts = { writes: 0, blocked: 0 };
  const disk: Disk = {
    ...base,
    async open(path, ...how) {
      const file = await base.open(path, ...how);
      if (!path.includes('log-')) return file;
      return {
        ...file,
        write(bytes, at, mayBlock) {
          counts.writes++;
          const written = file.write(bytes, at, mayBlock);
          if (Object.is(vi.mocked(writeSync).mock.lastCall?.[1], bytes)) counts.blocked++;
          return written;
        },
      };
    },
  };
  const store = await openStore({ tables, log: fileLog({ dir, host: { disk }, ...options }) });
  let next = 0;
  const commit = async (count: number) => {
    for (let i = 0; i < count; i++) await store.transact((tx) => tx.items.insert({ id: next++ }));
  };
  return { store, counts, commit };
}

it('a single writer commits with blocking writes, and the log has all its transactions', async () => {
  const { store, counts, commit } = await open();
  await commit(300);
  await store.close();
  expect(counts.blocked > 0).toBe(process.platform === 'linux');
  expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, isClean: true, head: 300 });
});

it('no write blocks with blockingWrites: false', async () => {
  const { store, counts, commit } = await open({ blockingWrites: false });
  await commit(300);
  await store.close();
  expect(counts.blocked).toBe(0);
});

it('writers that start in later event-loop tasks share group commits with a blocking writer', async () => {
  const { store, counts, commit } = await open();
  await commit(200);
  counts.writes = 0;
  const others = Array.from({ length: 50 }, () => new Promise(setImmediate).then(() => commit(10)));
  await Promise.all([commit(10), ...others]);
  await store.close();
  expect(counts.writes).toBeLessThan(50);
});

it('two writers that take turns do not block, although each write has one transaction', async () => {
  const { store, counts, commit } = await open();
  await commit(1);
  counts.writes = 0;
  let last = commit(1);
  for (let i = 0; i < 200; i++) {
    while (counts.writes <= i) await Promise.resolve();
    const next = commit(1);
    await last;
    last = next;
  }
  await last;
  await store.close();
  expect(counts.blocked).toBe(0);
});

it('a single writer goes on while a test has replaced the timers', async () => {
  const { store, commit } = await open();
  // As `mock.timers` of node:test does.
  vi.spyOn(timers, 'setImmediate').mockReturnValue(new Promise<never>(() => {}));
  syncBuiltinESMExports();
  await commit(300);
  restoreMocks();
  await store.close();
  expect(store.head).toBe(300);
});

it('a single writer goes on if a test has replaced the timers before it loaded memoir', async () => {
  vi.doMock('node:timers', () => ({ setImmediate: () => ({}), clearImmediate: () => {} }));
  vi.resetModules();
  const loaded = await import('../../../../src/storage/file/host/node-disk.js');
  vi.doUnmock('node:timers');
  const { store, counts, commit } = await open({}, loaded.nodeDisk);
  await commit(300);
  await store.close();
  expect(counts.blocked).toBe(0);
  expect(store.head).toBe(300);
});

it('blockingWrites must be true or false', () => {
  expect(() => fileLog({ dir, blockingWrites: 0 as never })).toThrow(/blockingWrites.*must be true or false/);
});
