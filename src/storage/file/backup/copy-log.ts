import { MemoirError } from '../../../platform/errors.js';
import { skippedSnapshot } from '../../../log/history/skipped.js';
import { readRange, writeAll, writeAtomically } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { CONSUMERS, floorsIn, indexesIn, NODE_MARK, segmentsIn, snapshotName } from '../files/file-names.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { removeFaultyIndexes } from '../segment-indexes/verify-indexes.js';
import { openFileLog } from '../open-file-log.js';
import { hasCode, type Disk } from '../host/disk.js';
import { readVerdict } from '../upgrade/agreement-file.js';
import { isNeededByNode } from '../upgrade/old-node-logs.js';
import { logFilesOf } from '../recovery/log-reset.js';
import { isReplacing } from '../recovery/replacement-files.js';
import { readShutdownMarker, writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { verifyFileLog, type LogReport } from '../repair/verify.js';
import { missingFiles } from './backup-manifest.js';
import { completeBackup, readCompletedBackup, type BackupRecord } from './backup-record.js';
import { contentsFolder, contentsId, newestHeader } from './contents-id.js';
import { checkOutside, removeAll } from './folders.js';
import { momentReached, type MomentReached } from './moment.js';
import { readSetReleases, refuseRoot, writeSetReleases } from './set-releases.js';
import { causeOfDamage, checkComplete, damagedFileError, otherFaultError } from './source-damage.js';
import { stageCopy } from './staged-copy.js';
import type { CopyKind } from './write-folder.js';

const CHUNK_BYTES = 2 ** 20;

/** How often to try a copy when the writer removes or replaces files during it, and the wait between attempts. */
const ATTEMPTS = 5;
const WAIT_MS = 50;

/**
 * Copies a log with its history and snapshots to a new folder, which appears once the copy is complete and verified.
 * The log may be written to meanwhile. The copy has a lineage of its own, since the original can go on.
 *
 * @throws `OptionInvalid` if the new folder is within that of the log; `LogNotEmpty` if it has files; `Damaged` if the
 *   log is
 */
export async function copyLog(
  settings: FileLogSettings,
  from: string,
  to: string,
  kind: CopyKind,
): Promise<LogReport & MomentReached> {
  checkOutside(to, from);
  try {
    const report = await stageCopy(settings.host, to, (partial) =>
      copyAndVerify(settings, from, partial, kind).catch((error: unknown) => {
        throw inOriginal(error, partial, from);
      }),
    );
    return { ...report, dir: to };
  } catch (error) {
    throw toMemoirError(await causeOfDamage(settings.host, from, error), `cannot copy the log in ${from} to ${to}`);
  }
}

async function copyAndVerify(
  settings: FileLogSettings,
  from: string,
  partial: string,
  kind: CopyKind,
): Promise<LogReport & MomentReached> {
  const { host, codecs } = settings;
  const { disk } = host;
  const source = await copyUntilConsistent(settings, from, partial);
  checkComplete(from, source.missing);
  if (kind === 'restore' && (await disk.list(partial)).length === 0 && !source.hasMarker)
    throw new Error('the source has no log');
  // Opening the copy drops a torn write at its end.
  const copy = await openFileLog({ ...settings, dir: partial, isCopy: true });
  let reached: MomentReached;
  try {
    reached = await momentReached(copy);
  } finally {
    await copy.close();
  }
  if (copy.warning !== undefined) {
    const message =
      `${from} lacks files or entries: open it once for writing, so that it continues from its newest state, and ` +
      'copy it then';
    throw new MemoirError('Damaged', message, { file: from, cause: copy.warning });
  }
  if (copy.head < source.markedHead)
    throw new MemoirError('Damaged', `${from} has lost the entries ${copy.head + 1} to ${source.markedHead}`, {
      file: from,
    });
  await removeFaultyIndexes(disk, partial);
  const copied = await verifyFileLog(host, partial, codecs);
  const report = kind === 'backup' ? await dropDamagedSnapshots(settings, from, copied) : copied;
  checkComplete(from, report.missing ?? []);
  if (!report.isWhole)
    throw damagedFileError(report) ?? otherFaultError(report) ?? new Error('the disk has not stored what was written');
  const verdict = await readVerdict(disk, from);
  if (kind === 'restore') return { ...report, ...reached, ...verdict };
  await writeSetReleases(disk, partial, await readSetReleases(disk, await contentsFolder(disk, from)));
  await completeBackup(disk, partial, { ...source, head: report.head, ...verdict });
  return { ...report, ...verdict };
}

/** Removes the damaged snapshots of a copy, and verifies that it is complete without them. */
async function dropDamagedSnapshots(settings: FileLogSettings, from: string, copy: LogReport): Promise<LogReport> {
  const { host, codecs } = settings;
  const damaged = copy.files.filter(({ kind, fault }) => kind === 'snapshot' && fault !== undefined);
  if (damaged.length === 0) return copy;
  const snapshots = copy.files.filter(({ kind }) => kind === 'snapshot').map(({ offset }) => offset);
  const isOfNode = async (): Promise<boolean> => (await host.disk.list(from)).includes(NODE_MARK);
  if (await isNeededByNode(damaged.at(-1)!.offset, snapshots, isOfNode)) return copy;
  for (const { file } of damaged) await host.disk.remove(`${copy.dir}/${file}`);
  await host.disk.syncDir(copy.dir);
  const report = await verifyFileLog(host, copy.dir, codecs);
  return { ...report, skipped: [...(report.skipped ?? []), ...damaged.map(({ offset }) => skippedSnapshot(offset))] };
}

interface CopiedLog extends Omit<BackupRecord, 'head'> {
  /** The head according to the log's shutdown marker or manifest; 0 if it has neither. */
  readonly markedHead: number;
  /** Whether there is a shutdown marker. A log without entries may have no other file. */
  readonly hasMarker: boolean;
  readonly missing: readonly string[];
}

async function copyUntilConsistent({ host }: FileLogSettings, from: string, to: string): Promise<CopiedLog> {
  const { disk } = host;
  for (let left = ATTEMPTS; left > 0; left--) {
    try {
      const dir = await contentsFolder(disk, from);
      const source = await copyFiles(disk, dir, to);
      if (source !== undefined && dir === (await contentsFolder(disk, from))) return source;
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
    }
    await removeAll(disk, to, await disk.list(to));
    await new Promise<void>((resolve) => host.after(WAIT_MS, resolve));
  }
  const advice = 'an erasure or repair was interrupted: open the log for writing, which completes it';
  throw new Error(isReplacing(await disk.list(from)) ? advice : `the files of ${from} change too fast`);
}

/** Rewrites the paths in an error to name the original folder, since the failed copy has been removed. */
function inOriginal(error: unknown, copy: string, from: string): unknown {
  if (!(error instanceof MemoirError) || error.file?.includes(copy) !== true) return error;
  const { code, message, summary, cause, byte, offset, file } = error;
  // The path of the copy may have become an absolute one.
  const folder = file.slice(0, file.lastIndexOf('/'));
  return new MemoirError(code, message.replaceAll(folder, from), {
    cause,
    file: file.replace(folder, from),
    ...(summary !== undefined && { summary: summary.replaceAll(folder, from) }),
    ...(byte !== undefined && { byte }),
    ...(offset !== undefined && { offset }),
  });
}

/** Returns undefined if the writer has removed files that the copy needs, or replaced them by others. */
async function copyFiles(disk: Disk, from: string, to: string): Promise<CopiedLog | undefined> {
  const contents = await contentsId(disk, from);
  if (contents === undefined) return undefined;
  const record = await readCompletedBackup(disk, from);
  const missing = await missingFiles(disk, from, record?.manifest);
  const marker = await readShutdownMarker(disk, from);
  const names = await disk.list(from);
  refuseRoot(from, names);
  const { segments, snapshots, start } = logFilesOf(names, marker);
  // Copy the positions, so that consumers find theirs invalid in the copy instead of silently starting over.
  await copyIfExists(disk, `${from}/${CONSUMERS}`, `${to}/${CONSUMERS}`);
  // Copy snapshots before segments, so that the copied segments reach every copied snapshot. Copy the newest files
  // first, since the writer removes the oldest ones.
  const states: number[] = [];
  for (const [offset, name] of snapshots.toReversed())
    if (await copyIfExists(disk, `${from}/${name}`, `${to}/${snapshotName(offset)}`)) states.push(offset);
  // Indexes are also copied before the segments. Opening the copy removes those that do not match.
  for (const [, name] of indexesIn(names)) await copyIfExists(disk, `${from}/${name}`, `${to}/${name}`);
  // A floor file is empty, and the writer may have replaced it by now.
  for (const [, name] of floorsIn(names)) await writeAtomically(disk, to, name, []);
  let copied = 0;
  for (const [, name] of segments.toReversed()) {
    if (!(await copyIfExists(disk, `${from}/${name}`, `${to}/${name}`))) break;
    copied++;
  }
  if (copied < segments.length || states.length < snapshots.length) {
    const floor = segments.at(-copied)?.[0] ?? Infinity;
    const oldest = segmentsIn(await disk.list(from))[0]?.[0] ?? Infinity;
    // With older files still there, the missing one was not removed in the usual order: the log was reset or damaged.
    if (copied === 0 || oldest < floor) return undefined;
    if (floor > 1 && !states.some((offset) => offset >= floor - 1)) return undefined;
  }
  if ((await contentsId(disk, from)) !== contents) return undefined;
  // Without segments, only the marker tells where the log begins.
  if (start !== undefined && segments.length === 0) await writeShutdownMarker(disk, to, start);
  const header = await newestHeader(disk, to, await disk.list(to));
  return {
    lineage: record?.lineage ?? marker?.lineage ?? header?.lineage ?? '',
    erasure: record?.erasure ?? header?.erasure ?? 0,
    markedHead: Math.max(marker?.offset ?? 0, record?.manifest?.head ?? 0),
    hasMarker: marker !== undefined,
    missing,
  };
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
