import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { openStore, table, type LogPlan } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { SnapshotPace } from '../../../src/snapshots/snapshot-pace.js';
import { snapshotsIn } from '../../../src/storage/file/files/file-names.js';
import { platform } from '../../../src/platform/platform.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { SimulatedDisk } from '../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../support/logs/simulated-host.js';

const MIB = 2 ** 20;

/** 32 notes make a state of 4 MiB. An update logs a note twice, so it adds a quarter of a MiB. */
const NOTES = 32;
const UPDATES_PER_MIB = 4;
const noteOf = (n: number) => ({ id: n % NOTES, text: String(n).padEnd(2 ** 17) });

const Note = z.object({ id: z.number(), text: z.string() });
const tables = { notes: table(Note, { primaryKey: 'id' }) };

/** Writes all notes, then updates one in each turn of the event loop while `save` runs. Returns the updates. */
async function updatesDuring(put: (n: number) => Promise<unknown>, save: () => Promise<unknown>): Promise<number> {
  let n = 0;
  while (n < NOTES) await put(n++);
  const saving = { isDone: false };
  const saved = save().finally(() => (saving.isDone = true));
  while (!saving.isDone) await Promise.all([put(n++), platform.pause()]);
  await saved;
  return n - NOTES;
}

/** A slow receiver of a snapshot. */
async function takeTurns(): Promise<void> {
  for (let turn = 0; turn < 8; turn++) await platform.pause();
}

/** Without timers, a wait for a snapshot cannot time out on a busy machine. */
function stopTimers(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('under a load that leaves no turn idle', () => {
  it('keeps the log after the newest snapshot of a folder short', async () => {
    stopTimers();
    const disk = new SimulatedDisk();
    const open = disk.open.bind(disk);
    disk.open = async (path, mode) => {
      const file = await open(path, mode);
      const write = file.write.bind(file);
      if (path.includes('snapshot-')) file.write = (...given) => takeTurns().then(() => write(...given));
      return file;
    };
    const log = new SimulatedHost().plan(disk, { segmentBytes: 2 * MIB });
    await using store = await openStore({ tables, log });
    let longestTail = 0;
    for (let n = 0; n < 28 * UPDATES_PER_MIB; n++) {
      await Promise.all([store.transact((tx) => tx.notes.put(noteOf(n))), platform.pause()]);
      const [newest = 0] = snapshotsIn(await disk.list('log')).at(-1) ?? [];
      longestTail = Math.max(longestTail, store.head - newest);
    }
    // The first updates are inserts, which are half as large.
    expect(longestTail).toBeLessThanOrEqual(NOTES / 2 + 11 * UPDATES_PER_MIB);
  });

  it('limits what a shared log grows by during a snapshot', async () => {
    stopTimers();
    const blocks = new BlockMedium().open(undefined, MIB / 2);
    const put = blocks.put.bind(blocks);
    blocks.put = (name, bytes) => takeTurns().then(() => put(name, bytes));
    const log: LogPlan = sharedLog(() => Promise.resolve(blocks), { name: 'notes', snapshotEvery: { batches: 1e6 } });
    await using store = await openStore({ tables, log, retain: 'all' });
    const updates = await updatesDuring(
      async (n) => store.transact((tx) => tx.notes.put(noteOf(n))),
      () => store.saveSnapshot(),
    );
    // The last part and the description of the snapshot are stored after it is encoded.
    expect(updates).toBeLessThanOrEqual(5 * UPDATES_PER_MIB + 3 * 8);
  });
});

describe('SnapshotPace', () => {
  async function* chunksOf(...sizes: number[]) {
    for (const size of sizes) yield await Promise.resolve(new Uint8Array(size));
  }

  const isSettled = (promise: Promise<void> | undefined) =>
    Promise.race([promise!.then(() => true), platform.pause().then(() => false)]);

  it('holds writers until the snapshot has written twice the growth beyond 2 MiB', async () => {
    stopTimers();
    const pace = new SnapshotPace();
    const chunks = pace.watch(chunksOf(1000, 1000, 1000));
    expect(pace.afterAppend(2 * MIB)).toBeUndefined();
    const waiting = pace.afterAppend(1000);
    await chunks.next();
    expect(await isSettled(waiting)).toBe(false);
    await chunks.next();
    expect(await isSettled(waiting)).toBe(true);
  });

  it('releases writers when the snapshot is abandoned', async () => {
    stopTimers();
    const pace = new SnapshotPace();
    const chunks = pace.watch(chunksOf(1, 1));
    await chunks.next();
    const waiting = pace.afterAppend(10 * MIB);
    await chunks.return();
    expect(await isSettled(waiting)).toBe(true);
    expect(pace.afterAppend(10 * MIB)).toBeUndefined();
  });

  it('lets writers wait only once for a snapshot that hangs, until it advances again', async () => {
    stopTimers();
    const pace = new SnapshotPace();
    const chunks = pace.watch(chunksOf(1, 1));
    const waiting = pace.afterAppend(10 * MIB);
    await vi.advanceTimersByTimeAsync(1000);
    await waiting;
    expect(pace.afterAppend(1)).toBeUndefined();
    await chunks.next();
    expect(await isSettled(pace.afterAppend(1))).toBe(false);
    pace.end();
  });
});
