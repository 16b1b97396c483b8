import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, readLog, type LogPlan } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { idle } from '../../../support/async/background-work.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { documentOptions, editedInMemory } from '../../../support/logs/edited-documents.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { root } from '../../../support/repository/repository.js';
import { events, fill, LedgerFolder, tables, type Ledger } from '../../../support/stores/ledger.js';
import { readNamed } from '../../../support/stores/named-reader.js';

const COMPACTED = { code: 'OffsetCompacted' };

/** Neither log saves a snapshot or begins a file by itself, so the deleted batches stay stored. */
function inFolder(folder = new LedgerFolder()): () => LogPlan {
  return () => folder.plan({ segmentBytes: 2 ** 20, snapshotEvery: { batches: 10_000 } });
}

function inDatabase(): () => LogPlan {
  const medium = new BlockMedium();
  return () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test', snapshotEvery: { batches: 10_000 } });
}

async function open(plan: () => LogPlan, options: object = {}): Promise<Ledger> {
  const store = await openStore({ tables, events, log: plan(), retain: 'all', environment: 'test', ...options });
  onTestFinished(() => store.close());
  return store;
}

async function stored(plan: () => LogPlan) {
  const log = await plan().follow!();
  const snapshots = (await log.shelf.list()).toReversed();
  await log.close();
  return { floor: log.floor, compactedBefore: log.compactedBefore, snapshots };
}

async function compacted(plan: () => LogPlan, head: number, before: number): Promise<void> {
  await using store = await open(plan);
  await fill(store, head);
  store.compact(before);
}

describe.each([
  ['a folder', inFolder],
  ['a shared log', inDatabase],
])('history that was deleted from %s', (_, create) => {
  it('stays deleted for the next writer, for read-only stores and for `readLog`', async () => {
    const plan = create();
    await compacted(plan, 30, 20);
    expect(await stored(plan)).toEqual({ floor: 1, compactedBefore: 20, snapshots: [30] });
    for (const options of [{}, { readOnly: true }, { keep: 'all' }]) {
      await using store = await open(plan, options);
      expect([store.retainedFrom, (await store.asOf(19)).accounts.get(9)?.cents]).toEqual([20, 19]);
      await expect(store.batch(19)).rejects.toMatchObject(COMPACTED);
      await expect(store.asOf(18)).rejects.toMatchObject(COMPACTED);
    }
    expect((await Array.fromAsync(readLog({ tables, events, log: plan() })))[0]?.offset).toBe(20);
    await expect(Array.fromAsync(readLog({ tables, events, log: plan(), from: 19 }))).rejects.toMatchObject(COMPACTED);
  });

  it('is recorded while the store runs, with a snapshot from which the rest can be replayed', async () => {
    const plan = create();
    const store = await open(plan);
    await fill(store, 30);
    store.compact(31);
    await expect.poll(() => stored(plan)).toEqual({ floor: 1, compactedBefore: 31, snapshots: [30] });
  });

  it('takes no snapshot for each call of a program that compacts all the time', async () => {
    const plan = create();
    const store = await open(plan);
    for (let head = 1; head <= 20; head++) {
      await fill(store, head);
      store.compact(head + 1);
      await expect.poll(async () => (await stored(plan)).compactedBefore, { interval: 1 }).toBe(head + 1);
    }
    expect((await stored(plan)).snapshots).toHaveLength(1);
    await store.close();
    expect((await stored(plan)).snapshots.at(-1)).toBe(20);
  });

  it('takes its snapshots with it, but leaves the oldest one after it, and the two newest', async () => {
    const plan = create();
    const store = await open(plan);
    const saveAt = async (...offsets: number[]): Promise<void> => {
      for (const offset of offsets) {
        await fill(store, offset);
        await store.saveSnapshot();
      }
    };
    await saveAt(10, 20);
    store.compact(15);
    await saveAt(30, 40, 50);
    await store.close();
    await using next = await open(plan);
    await fill(next, 60);
    await next.saveSnapshot();
    expect([next.retainedFrom, (await stored(plan)).snapshots]).toEqual([15, [20, 50, 60]]);
  });

  it('stays readable for a named subscription that has not read it', async () => {
    const plan = create();
    const store = await open(plan);
    await fill(store, 30);
    expect((await readNamed(store, { name: 'slow', from: 5 }).next())?.offset).toBe(5);
    store.compact(20);
    await store.close();
    const next = await open(plan);
    expect((await readNamed(next, { name: 'slow', from: 5 }).next())?.offset).toBeLessThanOrEqual(6);
  });

  it('does not hide the batches that follow a restore', async () => {
    const plan = create();
    const store = await open(plan);
    await fill(store, 5);
    const snapshot = await store.snapshot().toBytes();
    await fill(store, 30);
    store.compact(20);
    await store.restore(snapshot);
    await fill(store, 30);
    expect(store.retainedFrom).toBe(6);
    await store.close();
    expect((await open(plan)).retainedFrom).toBe(6);
  });
});

describe('history that was deleted from a folder', () => {
  it('stays deleted after a crash, and the next writer saves the snapshot that is missing', async () => {
    const folder = new LedgerFolder();
    await compacted(inFolder(folder), 30, 20);
    for (const path of [...folder.files('snapshot'), 'log/clean']) folder.disk.blocking.remove(path);
    expect((await open(inFolder(folder))).retainedFrom).toBe(20);
    await expect.poll(() => folder.files('snapshot')).toHaveLength(1);
  });

  it('stays deleted in a copy, in a new backup, and after a repair', async () => {
    const folder = new LedgerFolder();
    const plan = inFolder(folder);
    await compacted(plan, 30, 20);
    await folder.plan().backup('copy');
    await folder.plan().updateBackup('backup');
    folder.flip(folder.files('snapshot')[0]!, -40);
    await folder.plan().repair();
    for (const dir of ['copy', 'backup', 'log']) {
      expect((await folder.plan({ dir }).inspect()).floor).toBe(20);
      expect((await open(() => folder.plan({ dir }))).retainedFrom).toBe(20);
    }
  });

  it('stays in a backup that had it before', async () => {
    const folder = new LedgerFolder();
    await compacted(inFolder(folder), 10, 1);
    await folder.plan().updateBackup('backup');
    await compacted(inFolder(folder), 30, 20);
    expect(await folder.plan().updateBackup('backup')).toMatchObject({ floor: 1, head: 30 });
    expect((await open(() => folder.plan({ dir: 'backup' }))).retainedFrom).toBe(1);
  });

  it('stays deleted while the files that `retain` has dropped wait for their removal', async () => {
    // A simulated disk has no times of files, and so no grace period.
    const dir = testFolder();
    const plan = () => fileLog({ dir, fsync: 'never' });
    const store = await open(plan, { retain: { batches: 5 }, keep: { batches: 5 } });
    for (const head of [10, 20, 30]) {
      await fill(store, head);
      await store.saveSnapshot();
    }
    await store.close();
    expect([store.retainedFrom, (await stored(plan)).floor, (await open(plan)).retainedFrom]).toEqual([21, 1, 21]);
  });

  it('does not hide new batches if a version that ignores the record has restored the folder', async () => {
    const folder = new LedgerFolder();
    const store = await open(inFolder(folder));
    await fill(store, 5);
    const snapshot = await store.snapshot().toBytes();
    await fill(store, 30);
    store.compact(20);
    await store.saveSnapshot();
    const record = folder.disk.paths.find((path) => path.startsWith('log/floor-'))!;
    await store.restore(snapshot);
    await fill(store, 30);
    await store.close();
    folder.disk.plant(record, new Uint8Array(0));
    expect((await open(inFolder(folder))).retainedFrom).toBe(6);
  });

  it('keeps the batches and the snapshot before a snapshot that is damaged', async () => {
    const folder = await new LedgerFolder().write(20);
    await folder.write(40);
    const store = await folder.open({ retain: { batches: 1 }, keep: { batches: 1 } });
    folder.flip(folder.files('snapshot').at(-1)!, -40);
    await fill(store, 45);
    await store.saveSnapshot();
    await idle();
    expect([store.retainedFrom, folder.errors.map(({ code }) => code)]).toEqual([21, ['Damaged']]);
    await store.close();
    folder.flip(
      folder.files('snapshot').find((path) => path.endsWith('45.avro'))!,
      -40,
    );
    expect((await folder.open()).now().accounts.get(5)?.cents).toBe(45);
  });
});

it('does not count the batches that replace those which a database has lost as deleted', async () => {
  const medium = new BlockMedium();
  let timeline = 'first';
  const connect = () => Promise.resolve(Object.assign(medium.open(), { timeline: () => Promise.resolve(timeline) }));
  const failingOver = () => sharedLog(connect, { name: 'test', writers: 'many' });
  await compacted(failingOver, 30, 20);
  medium.lose(medium.last - 12);
  timeline = 'second';
  const store = await open(failingOver, { onError() {} });
  const { head } = store;
  await fill(store, 30);
  await store.close();
  expect([head < 19, (await open(failingOver)).retainedFrom]).toEqual([true, head + 1]);
});

it('reads the record of deleted history in the golden folder', async () => {
  const dir = testFolder();
  cpSync(join(root, 'test/compatibility/golden/deleted-history'), dir, { recursive: true });
  await using store = await openStore({ ...documentOptions, log: fileLog({ dir }) });
  expect([store.retainedFrom, store.head]).toEqual([8, 15]);
  expect([...(await store.asOf(7)).documents.scan()]).toEqual([...editedInMemory(7, 300).now().documents.scan()]);
});
