import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { lineageOfCopy } from '../../../log/lineage.js';
import { removeManifest } from '../backup/backup-record.js';
import { removeIndexes } from '../segment-indexes/folder-indexes.js';
import { removeFaultyIndexes } from '../segment-indexes/verify-indexes.js';
import { correctTimes } from './correct-times.js';
import { asideFolder, finishReplacement, moveAside } from '../recovery/replacement-files.js';
import { finishReset } from '../recovery/log-reset.js';
import { readMarkerIfIntact, writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { toMemoirError, unfinishedCopyError } from '../files/file-errors.js';
import { CONSUMERS, isUnfinishedCopy, resetSnapshotsIn } from '../files/file-names.js';
import type { FileReport, IntactSegment } from './file-report.js';
import { listIfExists } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { fencedDisk } from '../lock/fenced-disk.js';
import { acquireWriterLock } from '../lock/writer-lock.js';
import { refuseNodeFolder } from '../node/node-mark.js';
import { repairFromBackup } from './repair-from-backup.js';
import { refuseUnknownFiles } from './unknown-files.js';
import type { ValidRange } from './valid-ranges.js';
import { inspectLog, verifyFileLog, withConsumers, type LogReport } from './verify.js';
import { cleanUpFolder, readRange, writeAtomically } from '../files/atomic-write.js';

/** Options of `FileLogPlan.repair`. */
export interface RepairOptions {
  /**
   * The folder of a backup of this log. Damaged batches, snapshots and positions of consumers are restored from it, and
   * the newer batches stay. If a batch is in neither folder, the repair is refused.
   */
  readonly from?: string | undefined;
  /**
   * The latest valid commit time. Batches with a later time, for example from a wrong clock, get this time instead.
   *
   * Batch timestamps never decrease, so after a batch that is dated in the future, later ones get at least the same
   * date. A batch that is more than an hour ahead is reported to `onError`. To correct a folder, stop the program, and
   * call `await fileLog({ dir }).repair({ latest: new Date() })`.
   */
  readonly latest?: Date;
}

/** The result of a repair. */
export interface LogRepair {
  /** The state before the repair. */
  readonly before: LogReport;
  /** The state after the repair. */
  readonly after: LogReport;
  /** The folder with the original files that were changed or dropped; undefined if no repair was needed. */
  readonly aside?: string;
  /** The names of the files in `aside`. */
  readonly dropped: readonly string[];
}

/**
 * Repairs a log. Without a backup, it keeps the valid range that reaches the newest entry, under a new lineage. The
 * original files that are changed or dropped are moved to a folder beside. @throws `LogLocked`, `FormatUnknown`
 */
export async function repairFileLog(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  { from, latest }: RepairOptions,
): Promise<LogRepair> {
  try {
    if (latest !== undefined) await refuseNodeFolder(host.disk, dir);
    const lock = await acquireWriterLock(host, dir);
    try {
      const fenced = { ...host, disk: fencedDisk(host.disk, lock) };
      const repaired = await (from === undefined
        ? keepIntact(fenced, dir, codecs)
        : restoreDamaged(fenced, dir, codecs, from));
      if (latest === undefined) return repaired;
      await removeManifest(fenced.disk, dir);
      // The indexed segments are about to be replaced.
      await removeIndexes(fenced.disk, dir, []);
      const token = asideToken(host, repaired);
      const names = await correctTimes(fenced, dir, codecs, latest.getTime(), token);
      const after = await verifyFileLog(host, dir, codecs);
      const dropped = [...new Set([...repaired.dropped, ...names])];
      return { before: repaired.before, after, aside: asideFolder(dir, token), dropped };
    } finally {
      await lock.release();
    }
  } catch (error) {
    throw toMemoirError(error, `cannot repair the log in ${dir}`);
  }
}

/** The original files of all steps of a repair go to the same folder. */
function asideToken(host: Host, { aside }: LogRepair): string {
  return aside?.slice(-32) ?? host.token();
}

async function keepIntact(host: Host, dir: string, codecs: readonly ByteCodec[]): Promise<LogRepair> {
  const repaired = await repairLocked(host, dir, codecs);
  const before = await withConsumers(host, repaired.before);
  if (before.faults?.some(({ file }) => file === CONSUMERS) !== true) return repaired;
  const token = asideToken(host, repaired);
  await removeManifest(host.disk, dir);
  await moveAside(host.disk, dir, CONSUMERS, token);
  const after = await verifyFileLog(host, dir, codecs);
  return { before, after, aside: asideFolder(dir, token), dropped: [...repaired.dropped, CONSUMERS] };
}

async function restoreDamaged(host: Host, dir: string, codecs: readonly ByteCodec[], from: string): Promise<LogRepair> {
  const token = host.token();
  const aside = asideFolder(dir, token);
  await prepareFolder(host, dir);
  const before = await repairFromBackup(host, dir, codecs, from, token);
  await removeFaultyIndexes(host.disk, dir);
  const dropped = await listIfExists(host.disk, aside);
  return { before, after: await verifyFileLog(host, dir, codecs), dropped, ...(dropped.length > 0 && { aside }) };
}

async function prepareFolder(host: Host, dir: string): Promise<void> {
  const { disk } = host;
  // Refuse an unfinished copy: a repair would make its partial data look like a complete log.
  if (isUnfinishedCopy(await disk.list(dir))) throw unfinishedCopyError(dir);
  await finishReplacement(disk, dir);
  await refuseUnknownFiles(host, dir);
}

/** Repairs a log whose lock is held. @param needsState as in `inspectLog` */
export async function repairLocked(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  needsState = false,
): Promise<LogRepair> {
  const { disk } = host;
  await prepareFolder(host, dir);
  const { report: before } = await inspectLog(host, dir, codecs, needsState);
  await removeFaultyIndexes(disk, dir);
  if (before.isWhole) return { before, after: before, dropped: [] };
  await removeManifest(disk, dir);
  await cleanUpFolder(disk, dir);
  const old = await readMarkerIfIntact(disk, dir);
  if (old !== 'unreadable') await finishReset(disk, dir, old);
  const { report, range, files } = await inspectLog(host, dir, codecs, needsState);
  const { last, segments } = range;

  const truncated = new Map(
    segments.filter((part) => part.salvaged !== undefined).map((part) => [part.segment.name, part]),
  );
  const lost = report.files.filter((file) => truncated.has(file.file) || !isKept(file, range));
  const ofKind = (wanted: FileReport['kind']): string[] =>
    lost.filter(({ kind }) => kind === wanted).map(({ file }) => file);
  const dropped = [
    // snapshots first: if the damaged segment went first, an interrupted repair would look complete
    ...ofKind('snapshot'),
    ...ofKind('segment'),
    // with an unreadable marker, it is unknown whether the reset was committed
    ...resetSnapshotsIn(await disk.list(dir)),
  ];
  // The marker is written first: if the repair is interrupted, the log does not match it, and so is not taken for
  // valid.
  const isReset = segments.length === 0 && (files.start !== undefined || last.offset > 0);
  await writeShutdownMarker(disk, dir, {
    offset: last.offset,
    digest: last.digest,
    lineage: lineageOfCopy(host.token()),
    isReset,
  });
  for (const { segment, rewritten } of segments)
    if (rewritten !== undefined) await writeAtomically(disk, dir, segment.name, rewritten);
  const aside = asideFolder(dir, host.token());
  if (dropped.length > 0) await disk.makeDir(aside);
  for (const name of dropped) {
    await disk.link(`${dir}/${name}`, `${aside}/${name}`);
    await disk.syncDir(aside);
    const part = truncated.get(name);
    if (part === undefined) await disk.remove(`${dir}/${name}`);
    else await writeTruncated(host, dir, part);
    await disk.syncDir(dir);
  }
  await removeFaultyIndexes(disk, dir);
  return {
    before,
    after: await verifyFileLog(host, dir, codecs),
    dropped,
    ...(dropped.length > 0 && { aside }),
  };
}

/** True for a file that is kept: a segment of the range, or a valid snapshot with no gap to it. */
function isKept({ kind, file, offset, fault }: FileReport, { segments, floor, last }: ValidRange): boolean {
  if (kind === 'segment') return segments.some(({ segment }) => segment.name === file);
  return fault === undefined && offset >= floor - 1 && offset <= last.offset;
}

/** Rewrites a segment up to its last complete entry, which may be in an incomplete block. */
async function writeTruncated({ disk }: Host, dir: string, { segment, salvaged }: IntactSegment): Promise<void> {
  const file = await disk.open(`${dir}/${segment.name}`, 'read');
  try {
    const whole = await readRange(file, 0, segment.size);
    await writeAtomically(disk, dir, segment.name, [whole, salvaged!]);
  } finally {
    await file.close();
  }
}
