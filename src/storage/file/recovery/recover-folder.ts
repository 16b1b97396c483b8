import { MemoirError } from '../../../platform/errors.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { missingBatches, missingFiles } from '../backup/backup-manifest.js';
import { readCompletedBackup, removeManifest } from '../backup/backup-record.js';
import { snapshotAheadText } from '../files/file-errors.js';
import { BACKUP_RECORD, NODE_MARK, snapshotsIn } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import type { FoundFolder } from '../lock/lock-record.js';
import { repairLocked } from '../repair/repair.js';
import { recoverLog, type RecoveredLog } from './crash-recovery.js';
import type { VerifiedSegments } from './skipped-blocks.js';

export interface RecoveredFolder {
  readonly log: RecoveredLog;
  readonly warning?: MemoirError;
}

/**
 * Recovers the log in a folder. If a snapshot is newer than the log, or if a copy is incomplete, it goes on from the
 * newest state that is there, and returns a warning.
 */
export async function recoverFolder(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  found: FoundFolder,
  verified?: VerifiedSegments,
): Promise<RecoveredFolder> {
  const log = await recoverLog(host, dir, found, verified);
  const names = await host.disk.list(dir);
  const isBackup = names.includes(BACKUP_RECORD);
  const snapshots = snapshotsIn(names).map(([offset]) => offset);
  const loss = findLoss(log, snapshots, found) ?? (isBackup ? await findLossOfBackup(host, dir, log!) : undefined);
  if (log !== undefined && loss === undefined) {
    if (isBackup) await removeManifest(host.disk, dir);
    return { log };
  }
  return await repairFolder(host, dir, codecs, found, loss!);
}

/** @param loss what is wrong with the folder, for the warning */
export async function repairFolder(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  found: FoundFolder,
  loss: string,
): Promise<RecoveredFolder> {
  const { after, aside } = await repairLocked(host, dir, codecs, found.isCopy);
  const kept = aside === undefined ? '' : `; files that do not fit are in ${aside}`;
  const lineage = (await host.disk.list(dir)).includes(NODE_MARK) ? '' : ', under a new lineage';
  const message = `${dir} ${loss}. The log goes on from offset ${after.head}${lineage}${kept}`;
  const warning = new MemoirError('Damaged', message, { file: dir, offset: after.head + 1 });
  const repaired = await recoverLog(host, dir, { hasSilentWriter: false, isCopy: false });
  return { log: repaired!, warning };
}

async function findLossOfBackup({ disk }: Host, dir: string, { last }: RecoveredLog): Promise<string | undefined> {
  const manifest = (await readCompletedBackup(disk, dir))?.manifest;
  const missing = [...(await missingFiles(disk, dir, manifest)), ...missingBatches(last.offset, manifest)];
  return missing.length === 0 ? undefined : `is a backup that lacks ${missing.join(', ')}`;
}

/** Describes the data that a folder has lost. Undefined if everything that was written can be recovered. */
function findLoss(
  log: RecoveredLog | undefined,
  snapshots: readonly number[],
  { isCopy }: FoundFolder,
): string | undefined {
  const incomplete = 'is an incomplete copy: the original changed while it was copied';
  if (log === undefined) return incomplete;
  const { segments, last } = log;
  const newest = snapshots.at(-1) ?? 0;
  if (newest > last.offset) return snapshotAheadText(newest, last.offset);
  const floor = segments[0]?.base ?? last.offset + 1;
  return isCopy && newest > 0 && newest < floor - 1 ? incomplete : undefined;
}
