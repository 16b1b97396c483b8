// The rebuild of a rollback must list every row, but the log takes only the changed ones.

import { createStore, MemoirError, planRelease, readAt } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { DurableWriter } from '../../../../src/store/writers/durable-writer.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { invoiceReleases, rollBack, ROWS, rowsIn, whenWriter } from '../../../support/stores/large-rollback.js';

const LIMIT = 2 ** 15;
const BYTES = 0.6 * LIMIT;

function inDatabase(writers: 'one' | 'many') {
  const medium = new BlockMedium();
  const connect = () => Promise.resolve(medium.open(undefined, LIMIT));
  return invoiceReleases(sharedLog(connect, { name: 'invoices', writers, takeoverMs: 1000 }), BYTES);
}

/** Replaces the snapshot that follows the next rebuild with a checksum. */
function replaceSnapshot(replacement: (save: () => Promise<number>) => Promise<number>): void {
  const { saveSnapshot } = Object.getOwnPropertyDescriptors(DurableWriter.prototype);
  let calls = 0;
  const spy = vi.spyOn(DurableWriter.prototype, 'saveSnapshot').mockImplementation(function (this: DurableWriter) {
    const save = () => saveSnapshot.value!.call(this);
    // The first snapshot is that of the second release.
    return ++calls === 2 ? replacement(save) : save();
  });
  onTestFinished(() => spy.mockRestore());
}

const failSnapshot = () => replaceSnapshot(() => Promise.reject(new MemoirError('LogRefused', 'no space')));

describe('with one writer', () => {
  it('the writer warns, and accepts writes only after its snapshot; a process that starts before refuses', async () => {
    const releases = inDatabase('one');
    const [reached, allowed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    replaceSnapshot((save) => {
      reached.resolve();
      return allowed.promise.then(save);
    });
    await using writer = await rollBack(releases);
    await reached.promise;
    await expect(releases.issue(writer, 0)).rejects.toMatchObject({ code: 'LogRefused' });
    await using early = await releases.open(1, { readOnly: true });
    expect(() => early.now().invoices.size).toThrow(/too large to list all rows/);
    allowed.resolve();
    await whenWriter(writer);
    expect([await releases.rowsAtStart(), releases.reasons]).toEqual([ROWS, ['RebuildTooLarge']]);

    // A later rebuild that lists only changed rows does not correct that process.
    await early.waitFor((await writer.rebuild(releases.optionsOf(1).projections[0])).offset);
    await early.waitFor((await releases.issue(writer, 0)).offset);
    expect(rowsIn(early)).toBe('ProjectionStale');
    await expect(readAt(early, early.head - 1, (db) => db.invoices.size)).rejects.toThrow(/too large/);
  });

  it('a running process with the same rows goes on answering', async () => {
    const releases = inDatabase('one');
    await releases.fill();
    await using reader = await releases.open(1, { readOnly: true });
    await using canary = await releases.open(2);
    await using writer = await releases.open(1);
    await releases.interrupt(canary);
    await whenWriter(writer);
    await reader.waitFor(writer.head);
    expect([rowsIn(reader), releases.reasons]).toEqual([ROWS, ['RebuildTooLarge']]);
  });

  it('the next writer rebuilds if the first one ends without its snapshot', async () => {
    const releases = inDatabase('one');
    failSnapshot();
    await using writer = await rollBack(releases);
    await whenWriter(writer);
    await releases.issue(writer, 0);
    await writer.close();
    expect([await releases.rowsAtStart(), releases.reasons]).toEqual([
      'ProjectionStale',
      ['RebuildTooLarge', 'LogRefused'],
    ]);
    await using next = await releases.open(1);
    expect([rowsIn(next), await releases.rowsAtStart()]).toEqual([ROWS + 1, ROWS + 1]);
  });

  it('a process that lacks rows passes them on in no snapshot', async () => {
    const releases = inDatabase('one');
    failSnapshot();
    await using writer = await rollBack(releases);
    await whenWriter(writer);
    await using late = await releases.open(1);
    await late.saveSnapshot();
    expect(await releases.rowsAtStart()).toBe('ProjectionStale');
    const { events, projections } = releases.optionsOf(1);
    const restoring = createStore({ events, projections }).restore(await late.snapshot().toBytes());
    await expect(restoring).rejects.toMatchObject({ code: 'ProjectionStale' });
  });
});

it('with many writers, one that lacks rows rebuilds once, and the others keep answering', async () => {
  const releases = inDatabase('many');
  failSnapshot();
  await using writer = await releases.open(1);
  await releases.issue(writer, 1, ROWS - 1);
  await releases.interrupt(await releases.open(2));
  await expect.poll(() => releases.reasons, { timeout: 20_000 }).toEqual(['RebuildTooLarge', 'LogRefused']);
  await using late = await releases.open(1);
  await writer.waitFor(late.head);
  expect([rowsIn(writer), rowsIn(late), await releases.rowsAtStart()]).toEqual([ROWS, ROWS, ROWS]);
});

describe('on a folder', () => {
  /** Lowers the folder's limit of 256 MiB. */
  function inFolder() {
    const plan = fileLog({ dir: testFolder() });
    const limited = <L extends { caps?: object }>(log: L) =>
      Object.assign(log, { caps: { ...log.caps, bodyBytesMax: LIMIT } });
    const log = {
      ...plan,
      open: async () => limited(await plan.open()),
      follow: async () => limited(await plan.follow()),
    };
    return invoiceReleases(log, BYTES);
  }

  it.each(['blocking', 'online'])('a standby saves a snapshot after its %s rebuild', async (rebuild) => {
    const releases = inFolder();
    await releases.fill();
    await using canary = await releases.open(2);
    const warm = Promise.withResolvers<void>();
    const standby = { onChange: ({ isWarm }: { isWarm: boolean }) => isWarm && warm.resolve() };
    const opening = releases.open(1, { rebuild, standby });
    await warm.promise;
    await releases.interrupt(canary);
    await using writer = await opening;
    await writer.waitForRebuilds();
    await writer.close();
    expect([await releases.rowsAtStart(), releases.reasons]).toEqual([ROWS, ['RebuildTooLarge']]);
  });

  it('the plan of the rollback finds no problem', async () => {
    const releases = inFolder();
    await releases.fill();
    await (await releases.open(2)).close();
    const { problems, warnings } = await planRelease(releases.optionsOf(1));
    expect([problems, warnings]).toEqual([[], [expect.stringContaining('do not fit into one batch')]]);
  });
});
