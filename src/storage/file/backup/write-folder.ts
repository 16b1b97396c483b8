import { DIGEST_BYTES } from '../../../log/format/digest.js';
import { lineageOfCopy } from '../../../log/lineage.js';
import { skippedField, type Skipped } from '../../../log/history/skipped.js';
import { writeAtomically } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { UNFINISHED } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import { acquireWriterLock } from '../lock/writer-lock.js';
import { writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { verifyFileLog, type LogReport } from '../repair/verify.js';
import type { EntryRef } from '../segments/hash-chain.js';
import { parseDigest } from '../segments/segment-header.js';
import { completeBackup } from './backup-record.js';
import { copyContents, originOf, type CopySettings, type FrozenLog } from './copy-contents.js';
import { CopyWriter } from './copy-writer.js';
import { writeSetReleases } from './set-releases.js';
import { stageCopy } from './staged-copy.js';

export interface FolderCopySettings extends CopySettings {
  readonly host: Host;
  /** True if the copy takes the place of a log that has ended, and so keeps its lineage and its last erasure. */
  readonly isSuccessor?: boolean;
}

/** The purpose of a copy. Only a `backup` can be updated later. */
export type CopyKind = 'backup' | 'restore';

/**
 * Copies a log of any kind to a new folder with a lineage of its own, which appears once it is complete and verified.
 *
 * @throws (rejects) `LogNotEmpty`, `Damaged`, `LogRefused`
 */
export async function writeFolder(
  settings: FolderCopySettings,
  from: FrozenLog,
  to: string,
  kind: CopyKind,
): Promise<LogReport> {
  const { host } = settings;
  const fill = async (dir: string): Promise<LogReport> => {
    // Create a lock file: a folder without one is treated as a copy, and gets a new lineage when it is opened.
    await (await acquireWriterLock(host, dir)).release();
    const skipped: Skipped[] = [];
    const report = await fillFolder({ ...settings, ...(kind === 'backup' && { skipped }) }, from, dir);
    if (kind === 'backup') await completeBackup(host.disk, dir, originOf(from));
    return { ...report, ...skippedField([...(report.skipped ?? []), ...skipped]), dir: to };
  };
  return stageCopy(host, to, fill).catch((error: unknown) => {
    throw toMemoirError(error, `cannot copy the log to ${to}`);
  });
}

/** Copies a log to a folder that has none, and verifies the copy. */
export async function fillFolder(settings: FolderCopySettings, from: FrozenLog, dir: string): Promise<LogReport> {
  const { host, codecs, isSuccessor = false } = settings;
  const { disk } = host;
  const { floor, head } = from.log;
  const { lineage, erasure } = isSuccessor ? from.log : { lineage: lineageOfCopy(host.token()), erasure: 0 };
  const last = entryBefore(host, floor);
  await writeAtomically(disk, dir, UNFINISHED, []);
  await writeShutdownMarker(disk, dir, { ...last, lineage, isReset: floor > 1 });
  const { hasOlderFormat } = from.log;
  const writer = new CopyWriter(host, dir, { lineage, floor, last, hasMarker: true }, { erasure, hasOlderFormat });
  await copyContents(settings, from, writer);
  await writer.flush();
  await writeSetReleases(disk, dir, from.releases);
  await disk.remove(`${dir}/${UNFINISHED}`);
  await disk.syncDir(dir);
  const report = await verifyFileLog(host, dir, codecs);
  if (!report.isWhole || report.head !== head) throw new Error('the disk has not stored what was written');
  return report;
}

/** Begins the hash chain of a copy. Entry 1 follows a digest of zeros. */
export function entryBefore(host: Host, floor: number): EntryRef {
  return { offset: floor - 1, digest: floor === 1 ? new Uint8Array(DIGEST_BYTES) : parseDigest(host.token()) };
}
