// - An update changes nothing unless the source continues the backup.
// - It removes no batches, whatever the source retains. Only after an erasure does it replace them all.
// - It holds the lock of the backup. Readers need none: every file appears whole, and batches before their snapshots.
import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../../platform/errors.js';
import { encodePositions } from '../../../log/format/consumer-positions.js';
import { skippedField, type Skipped } from '../../../log/history/skipped.js';
import { cleanUpFolder, writeAtomically } from '../files/atomic-write.js';
import { toMemoirError, unfinishedCopyError } from '../files/file-errors.js';
import { BACKUP_RECORD, isUnfinishedCopy, NEXT_BACKUP, snapshotName, UNFINISHED } from '../files/file-names.js';
import { listIfExists, type Disk } from '../host/disk.js';
import { fencedDisk } from '../lock/fenced-disk.js';
import { acquireWriterLock } from '../lock/writer-lock.js';
import { readVerdict } from '../upgrade/agreement-file.js';
import { missingBatches, missingFiles } from './backup-manifest.js';
import { completeBackup, readBackupRecord, writeBackupRecord } from './backup-record.js';
import { checkSource, type FoundBackup } from './check-source.js';
import { copyEntries, copySnapshots, originOf, type FrozenLog } from './copy-contents.js';
import { CopyWriter } from './copy-writer.js';
import { readFolderEnd } from './folder-end.js';
import { contentsIn, removeAll } from './folders.js';
import { finishReplacingBackup, replaceBackup, STAGED_BACKUP } from './replace-backup.js';
import { writeSetReleases } from './set-releases.js';
import type { FolderCopySettings } from './write-folder.js';

/** What an update of a backup has done. */
export interface BackupUpdate {
  readonly dir: string;
  /** The oldest batch in the backup. */
  readonly floor: number;
  /** The newest batch in the backup. */
  readonly head: number;
  /** The number of batches that were copied. */
  readonly copied: number;
  /** True if all files were replaced, because of an erasure. */
  readonly isReplaced: boolean;
  /** The batches that only the backup had, and that are gone since it was replaced. Both offsets are inclusive. */
  readonly lost?: { readonly from: number; readonly to: number };
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
  /** The damaged snapshots of the source, which were left out. */
  readonly skipped?: readonly Skipped[];
}

export interface UpdateSettings extends FolderCopySettings {
  /** Refuses a replacement that would lose batches. */
  readonly keepHistory: boolean;
}

/** Reads a log as it is now. It may leave out entries before the offset `from`. */
type ReadSource = <A>(use: (source: FrozenLog) => Promise<A>, from?: number) => Promise<A>;

/**
 * Brings a backup up to date, or creates it.
 *
 * @throws (rejects) `LineageChanged`, `OffsetCompacted`, `LogNotEmpty`, `LogLocked`, `Damaged`, `LogRefused`,
 *   `SourceBehind`
 */
export async function updateBackup(settings: UpdateSettings, read: ReadSource, dir: string): Promise<BackupUpdate> {
  const { host } = settings;
  try {
    const names = await listIfExists(host.disk, dir);
    checkTarget(dir, names);
    // Check the source before creating the backup folder, so that a wrong source leaves no empty folder behind.
    if (names.length === 0) await read((source) => Promise.resolve(checkExists(source)), Number.MAX_SAFE_INTEGER);
    await host.disk.makeDir(dir);
    const lock = await acquireWriterLock(host, dir).catch((error: unknown) => {
      throw withBackupAdvice(error, dir);
    });
    try {
      const skipped: Skipped[] = [];
      const fenced = { ...host, disk: fencedDisk(host.disk, lock) };
      const update = await updateLocked({ ...settings, host: fenced, skipped }, read, dir);
      return { ...update, ...skippedField(skipped), ...(await readVerdict(host.disk, dir)) };
    } finally {
      await lock.release();
    }
  } catch (error) {
    throw toMemoirError(error, `cannot update the backup in ${dir}`);
  }
}

/** Replaces the advice in a lock error, which is meant for opening a store. */
function withBackupAdvice(error: unknown, dir: string): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'LogLocked') return error;
  const { holder, file = dir } = error;
  const who = holder ?? 'another process';
  const message = `${dir} is being updated or written to by ${who}: try again when it has finished`;
  return new MemoirError('LogLocked', message, { file, ...(holder !== undefined && { holder }) });
}

function checkExists({ log }: FrozenLog): void {
  if (log.lineage === '') throw new Error('the source has no log');
}

function checkTarget(dir: string, names: readonly string[]): void {
  // Accept a folder that holds only the leftovers of an interrupted first update.
  if (contentsIn(names).every((name) => name === STAGED_BACKUP || name === UNFINISHED)) return;
  if (isUnfinishedCopy(names)) throw unfinishedCopyError(dir);
  if (names.includes(BACKUP_RECORD) || names.includes(NEXT_BACKUP)) return;
  const message = `${dir} is not a backup, or one of an older version of memoir: give a folder that does not exist`;
  throw new MemoirError('LogNotEmpty', message, { file: dir });
}

async function updateLocked(settings: UpdateSettings, read: ReadSource, dir: string): Promise<BackupUpdate> {
  const { disk } = settings.host;
  await cleanUpFolder(disk, dir);
  await finishReplacingBackup(disk, dir);
  const record = await readBackupRecord(disk, dir);
  const backup = record && { dir, record, end: await readFolderEnd(settings.host, dir) };
  if (backup !== undefined) await checkBackup(disk, backup);
  const update = backup && (await read((source) => copyNew(settings, source, backup), backup.end.last.offset));
  if (update !== undefined) return update;
  return read(async (source) => {
    const { floor, head } = source.log;
    if (backup !== undefined) await checkSource(source, backup);
    checkExists(source);
    const lost = backup !== undefined && backup.end.floor < floor && { from: backup.end.floor, to: floor - 1 };
    if (lost && settings.keepHistory) throw historyLossError(dir, lost);
    // Without this file, the folder would open as an empty log after a crash.
    if (backup === undefined) await writeAtomically(disk, dir, UNFINISHED, []);
    await replaceBackup(settings, source, dir);
    return { dir, floor, head, copied: head + 1 - floor, isReplaced: backup !== undefined, ...(lost && { lost }) };
  });
}

function historyLossError(dir: string, { from, to }: NonNullable<BackupUpdate['lost']>): MemoirError {
  const message =
    `${dir} was not updated, and still has erased values: replacing it would lose the batches ${from} to ${to}, ` +
    'which the source has removed. Back up to a new folder, or update without the option to keep the history';
  return new MemoirError('OffsetCompacted', message, { file: dir, requested: from, floor: to + 1 });
}

async function checkBackup(disk: Disk, { dir, record: { manifest }, end }: FoundBackup): Promise<void> {
  const missing = [...(await missingFiles(disk, dir, manifest)), ...missingBatches(end.last.offset, manifest)];
  if (missing.length > 0)
    throw new MemoirError('Damaged', `${dir} lacks ${missing.join(', ')}: back up to a new folder`, { file: dir });
}

/** Returns undefined if an incremental update is not enough, because the source has erased values. */
async function copyNew(
  settings: FolderCopySettings,
  source: FrozenLog,
  backup: FoundBackup,
): Promise<BackupUpdate | undefined> {
  const { log, positions } = source;
  const { dir, record, end } = backup;
  await checkSource(source, backup);
  const { disk } = settings.host;
  const origin = originOf(source);
  if (origin.erasure !== record.erasure) return undefined;
  const isNewVerdict = origin.divergedAt !== undefined && record.divergedAt === undefined;
  if (log.head !== record.head || origin.lineage !== record.lineage || isNewVerdict)
    await writeBackupRecord(disk, dir, { ...record, ...origin });
  const writer = new CopyWriter(settings.host, dir, end, { hasOlderFormat: log.hasOlderFormat });
  await copyEntries(settings, log, writer, end.last.offset + 1);
  await writer.flush();
  if (!equalBytes(encodePositions(positions), encodePositions(await writer.positions.load())))
    await writer.positions.save(positions);
  await updateSnapshots(settings, source, writer, backup);
  await writeSetReleases(disk, dir, source.releases);
  // A recorded verdict stays, since the backup keeps the wrong batches when its node is replaced.
  await completeBackup(disk, dir, { ...record, ...origin }, record);
  return { dir, floor: end.floor, head: log.head, copied: log.head - end.last.offset, isReplaced: false };
}

/** Copies newer snapshots. Then removes those that the source has removed, except the backup's base snapshot. */
async function updateSnapshots(
  settings: FolderCopySettings,
  { log }: FrozenLog,
  writer: CopyWriter,
  { dir, end }: FoundBackup,
): Promise<void> {
  const present = await writer.shelf.list();
  const offered = await log.shelf.list();
  const newer = offered.filter((offset) => offset > (present[0] ?? 0) && offset <= log.head).reverse();
  if ((await copySnapshots(settings, log, writer, newer)) === 0) return;
  const needed = end.floor > 1 ? present.findLast((offset) => offset >= end.floor - 1) : undefined;
  const removed = present.filter((offset) => offset !== needed && !offered.includes(offset));
  await removeAll(settings.host.disk, dir, removed.map(snapshotName));
  // The removals must be durable, because the next manifest does not allow the removed snapshots.
  await settings.host.disk.syncDir(dir);
}
