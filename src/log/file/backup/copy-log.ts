import { isAbsolute, relative } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { readRange, removeIfExists, temporaryName, writeAll } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { indexesIn, segmentsIn, snapshotName } from '../files/file-names.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { removeFaultyIndexes } from '../segment-indexes/verify-indexes.js';
import { openFileLog } from '../open-file-log.js';
import { hasCode, listIfExists, type Disk } from '../host/disk.js';
import { logFilesOf } from '../recovery/log-reset.js';
import { isReplacing } from '../recovery/replacement-files.js';
import { readShutdownMarker, writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { verifyFileLog, type LogReport } from '../repair/verify.js';
import { contentsId } from './contents-id.js';

const CHUNK_BYTES = 2 ** 20;

/** Attempts to copy a log whose writer removes or replaces files meanwhile, and the time between two of them. */
const ATTEMPTS = 5;
const WAIT_MS = 50;

/**
 * Copies a log with its history and snapshots to a new folder, which appears once the copy is complete and verified.
 * The log may be written to meanwhile. The copy has a lineage of its own, since the original can go on.
 *
 * @throws `OptionInvalid` if the new folder is within that of the log; `LogNotEmpty` if it has files; `Damaged` if the
 *   log is
 */
export async function copyLog(settings: FileLogSettings, from: string, to: string): Promise<LogReport> {
  const { host, codecs } = settings;
  const { disk } = host;
  if (isWithin(to, from))
    throw new MemoirError('OptionInvalid', `${to} is within ${from}: give a folder elsewhere`, { file: to });
  const partial = temporaryName(to);
  try {
    if ((await listIfExists(disk, to)).length > 0)
      throw new MemoirError('LogNotEmpty', `${to} is not empty: give a folder that does not exist`, { file: to });
    await disk.makeDir(partial);
    for (let left = ATTEMPTS; !(await copyFiles(disk, from, partial)); left--) {
      if (left === 1) {
        const isInterrupted = isReplacing(await disk.list(from));
        const advice = 'an erasure or repair was interrupted: open the log for writing, which completes it';
        throw new Error(isInterrupted ? advice : `the files of ${from} change too fast`);
      }
      await removeFiles(disk, partial);
      await new Promise<void>((resolve) => host.after(WAIT_MS, resolve));
    }
    // Opening the copy drops a torn write at its end.
    const copy = await openFileLog({ ...settings, dir: partial, isCopy: true });
    await copy.close();
    if (copy.warning !== undefined) {
      const message =
        `${from} lacks files or entries: open it once for writing, so that it continues from its newest state, and ` +
        'copy it then';
      throw new MemoirError('Damaged', message, { file: from, cause: copy.warning });
    }
    await removeFaultyIndexes(disk, partial);
    const report = await verifyFileLog(host, partial, codecs);
    const fault = report.files.find((file) => file.fault !== undefined);
    if (!report.isWhole) throw new Error(`${fault?.file ?? 'its end'} is damaged: ${fault?.fault?.message ?? ''}`);
    await disk.rename(partial, to);
    return { ...report, dir: to };
  } catch (error) {
    await removeFiles(disk, partial)
      .then(() => disk.removeEmptyDir?.(partial))
      .catch(() => undefined);
    throw toMemoirError(inOriginal(error, partial, from), `cannot copy the log in ${from} to ${to}`);
  }
}

/** True if a path leads to something in a folder. */
function isWithin(path: string, folder: string): boolean {
  const steps = relative(folder, path);
  return steps !== '' && !/^\.\.(?:[/\\]|$)/.test(steps) && !isAbsolute(steps);
}

/** Damage is reported for the original, since the copy has been removed. */
function inOriginal(error: unknown, copy: string, from: string): unknown {
  if (!(error instanceof MemoirError) || error.file?.includes(copy) !== true) return error;
  const { code, message, cause, byte, offset, file } = error;
  // The path of the copy may have become an absolute one.
  const folder = file.slice(0, file.lastIndexOf('/'));
  return new MemoirError(code, message.replaceAll(folder, from), {
    cause,
    file: file.replace(folder, from),
    ...(byte !== undefined && { byte }),
    ...(offset !== undefined && { offset }),
  });
}

/** Returns false if the writer has removed files that the copy needs, or replaced them by others. */
async function copyFiles(disk: Disk, from: string, to: string): Promise<boolean> {
  const marker = await readShutdownMarker(disk, from);
  const names = await disk.list(from);
  const { segments, snapshots, start } = logFilesOf(names, marker);
  try {
    const contents = await contentsId(disk, from);
    if (contents === undefined) return false;
    // Snapshots first: the segments, copied later, then hold the entries up to them. The newest files first, since the
    // writer removes the oldest ones.
    const states: number[] = [];
    for (const [offset, name] of snapshots.toReversed())
      if (await copyIfExists(disk, `${from}/${name}`, `${to}/${snapshotName(offset)}`)) states.push(offset);
    // So do the indexes. Opening the copy removes those that do not match.
    for (const [, name] of indexesIn(names)) await copyIfExists(disk, `${from}/${name}`, `${to}/${name}`);
    let copied = 0;
    for (const [, name] of segments.toReversed()) {
      if (!(await copyIfExists(disk, `${from}/${name}`, `${to}/${name}`))) break;
      copied++;
    }
    if (copied < segments.length || states.length < snapshots.length) {
      const floor = segments.at(-copied)?.[0] ?? Infinity;
      const oldest = segmentsIn(await disk.list(from))[0]?.[0] ?? Infinity;
      // With older files still there, the missing one was not removed in the usual order: the log was reset or damaged.
      if (copied === 0 || oldest < floor) return false;
      if (floor > 1 && !states.some((offset) => offset >= floor - 1)) return false;
    }
    if ((await contentsId(disk, from)) !== contents) return false;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false;
    throw error;
  }
  // Without segments, only the marker tells where the log begins.
  if (start !== undefined && segments.length === 0) await writeShutdownMarker(disk, to, start);
  return true;
}

/** Returns false if the file does not exist. */
async function copyIfExists(disk: Disk, from: string, to: string): Promise<boolean> {
  try {
    await copyFile(disk, from, to);
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false;
    throw error;
  }
}

async function copyFile(disk: Disk, from: string, to: string): Promise<void> {
  const source = await disk.open(from, 'read');
  try {
    const copy = await disk.open(to, 'create');
    try {
      for (let at = 0; ;) {
        const bytes = await readRange(source, at, at + CHUNK_BYTES);
        if (bytes.length === 0) break;
        await writeAll(copy, bytes, at);
        at += bytes.length;
      }
      await copy.sync();
    } finally {
      await copy.close();
    }
  } finally {
    await source.close();
  }
}

async function removeFiles(disk: Disk, dir: string): Promise<void> {
  for (const name of await listIfExists(disk, dir)) {
    const path = `${dir}/${name}`;
    // Opening an incomplete copy moves files to such a folder.
    if (name.startsWith('aside-')) {
      await removeFiles(disk, path);
      await disk.removeEmptyDir?.(path);
    } else await removeIfExists(disk, path);
  }
}
