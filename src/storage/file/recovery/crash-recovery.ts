import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../../platform/errors.js';
import { NO_DIGEST } from '../../../log/format/frame.js';
import { lineageAfterCrash, lineageOfCopy } from '../../../log/lineage.js';
import { FolderIndexes, newestErasure } from '../segment-indexes/folder-indexes.js';
import { isSameEntry, type EntryRef } from '../segments/hash-chain.js';
import { finishReset } from './log-reset.js';
import { readShutdownMarker, writeShutdownMarker, type ShutdownMarker } from './shutdown-marker.js';
import { damagedError } from '../files/file-errors.js';
import type { DiskFile } from '../host/disk.js';
import { SHUTDOWN_MARKER, segmentsIn } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import { headerBytes, readSegmentHeader, type SegmentHeader } from '../segments/segment-header.js';
import { SegmentError } from '../segments/segment-reader.js';
import { Segment, type SegmentExtent } from '../segments/segment.js';
import type { FoundFolder } from '../lock/lock-record.js';
import { finishReplacement } from './replacement-files.js';
import { SkippedBlocks, type VerifiedSegments } from './skipped-blocks.js';
import { checkFreeSpace, recoverTornWrite } from './torn-write.js';
import { cleanUpFolder, commitTemporary, readRange, temporaryName, writeAll } from '../files/atomic-write.js';

/** A log after recovery, without what an interrupted append left. */
export interface RecoveredLog {
  readonly segments: Segment[];
  readonly lineage: string;
  readonly last: EntryRef;
  readonly hasShutdownMarker: boolean;
}

/**
 * Verifies a log, and makes it durable. Entries that an index covers are verified when they are read.
 *
 * @param verified what a standby has read
 * @returns undefined for a copy that lacks files or entries, because the original changed while it was copied
 * @throws `Damaged`, `FormatUnknown`
 */
export async function recoverLog(
  host: Host,
  dir: string,
  { hasSilentWriter, isCopy }: FoundFolder,
  verified?: VerifiedSegments,
): Promise<RecoveredLog | undefined> {
  const { disk } = host;
  await finishReplacement(disk, dir);
  await cleanUpFolder(disk, dir);
  const marker = await readShutdownMarker(disk, dir);
  await finishReset(disk, dir, marker);
  const segments: Segment[] = [];
  const start = marker?.isReset === true ? marker : undefined;
  const names = await disk.list(dir);
  const found = segmentsIn(names);
  const indexes = await FolderIndexes.read(disk, dir, names);
  const isSameErasure = verified !== undefined && verified.erasure === (await newestErasure(disk, dir, names));
  const skipped = isCopy
    ? undefined
    : new SkippedBlocks(indexes, host.digest, isSameErasure ? verified.segments : undefined);
  for (const [i, [base, name]] of found.entries()) {
    const last = i === found.length - 1;
    const previous = segments.at(-1)?.last ?? start;
    if (isCopy && previous !== undefined && base !== previous.offset + 1) return undefined;
    const offset = previous === undefined ? base : previous.offset + 1;
    const file = await disk.open(`${dir}/${name}`, 'change');
    try {
      const header = await readSegmentHeader(file, await file.size());
      checkHeader(header, base, previous);
      const segment = new Segment(header);
      segments.push(segment);
      const mayBeTorn = last && (marker === undefined || isCopy);
      if (last && hasSilentWriter) await copyTail(host, dir, file, segment, { mayBeTorn, isCopy });
      else if (mayBeTorn) await recoverTail(host, file, segment, await skipped?.ofTail(file, segment), isCopy);
      else await readSealed(host, file, segment, await skipped?.ofSealed(file, segment), isCopy);
    } catch (error) {
      throw damagedError(error, `${dir}/${name}`, (segments.at(-1)?.last.offset ?? offset - 1) + 1);
    } finally {
      await file.close();
    }
  }
  await indexes.removeOthers(disk, dir, names, segments);
  // Without a clean shutdown, the directory entries may never have been synced.
  if (marker === undefined) await disk.syncDir(dir);
  const last = segments.at(-1)?.last ?? start ?? { offset: 0, digest: NO_DIGEST };
  if (isCopy && marker !== undefined && marker.offset !== last.offset) {
    if (marker.offset > last.offset) return undefined;
    // The store was opened again while it was copied.
    return await withLineage(host, dir, { segments, last }, undefined, isCopy);
  }
  return await withLineage(host, dir, { segments, last }, marker, isCopy);
}

/** Verifies a segment whose writer has completed it. @param verified the blocks that need not be read again */
async function readSealed(
  host: Host,
  file: DiskFile,
  segment: Segment,
  verified: SegmentExtent | undefined,
  isCopy: boolean,
): Promise<void> {
  const size = await file.size();
  if (verified !== undefined) segment.skip(verified);
  if (!(await segment.scan(file, size, host.digest))) return;
  // This is checked before anything is changed: what follows damage may be needed for a repair.
  if (!isCopy) await checkFreeSpace(file, segment, size);
  await file.truncate(segment.size);
  await file.sync();
}

/**
 * Determines the lineage: that of the shutdown marker, or of the newest segment. After a crash, if appends resolved
 * before they were synced, readers may have seen entries that are now lost, so the log gets a new lineage. So does a
 * copy, since readers may have seen later entries of the original. A marker stores it, in case nothing is appended.
 */
async function withLineage(
  host: Host,
  dir: string,
  found: Pick<RecoveredLog, 'segments' | 'last'>,
  marker: ShutdownMarker | undefined,
  isCopy: boolean,
): Promise<RecoveredLog> {
  const { last } = found;
  if (marker !== undefined) checkMarker(dir, marker, last);
  if (marker !== undefined && !isCopy) return { ...found, lineage: marker.lineage, hasShutdownMarker: true };
  const newest = found.segments.at(-1)?.header;
  if (newest?.policy === 'always' && !isCopy) return { ...found, lineage: newest.lineage, hasShutdownMarker: false };
  const token = isCopy ? lineageOfCopy(host.token()) : host.token();
  const lineage = isCopy || newest === undefined ? token : lineageAfterCrash(newest.lineage, token);
  const { offset, digest } = last;
  await writeShutdownMarker(host.disk, dir, { offset, digest, lineage, isReset: marker?.isReset === true });
  return { ...found, lineage, hasShutdownMarker: true };
}

/** Throws if the log does not end where the shutdown marker says. Each file may be valid, and one be missing. */
function checkMarker(dir: string, marker: ShutdownMarker, last: EntryRef): void {
  if (isSameEntry(marker, last)) return;
  const file = `${dir}/${SHUTDOWN_MARKER}`;
  const summary =
    `${file} says that the log ends with entry ${marker.offset}, but it ends with ${last.offset} or another ` +
    `${marker.offset}: a file is missing or was replaced`;
  throw new MemoirError('Damaged', `${summary}. Call \`repair\` to keep the valid entries`, {
    summary,
    file,
    byte: 0,
    offset: Math.min(marker.offset, last.offset) + 1,
  });
}

/** Throws if a segment does not continue the previous one. @throws SegmentError */
export function checkHeader(head: SegmentHeader, base: number, previous: EntryRef | undefined): void {
  if (head.base !== base) throw new SegmentError(`begins with entry ${head.base}, but its name says ${base}`, 0);
  if (previous === undefined) return;
  if (base !== previous.offset + 1)
    throw new SegmentError(`begins with entry ${base}, but the previous file ends with ${previous.offset}`, 0);
  if (!equalBytes(previous.digest, head.previous)) throw new SegmentError('does not continue the previous file', 0);
}

/** How the newest segment may differ from what its writer left. */
interface TailState {
  /** False if the log was closed, so that all of the segment must be valid. */
  readonly mayBeTorn: boolean;
  readonly isCopy: boolean;
}

/** Recovers the newest segment in place. @param synced the blocks that need not be read or written again */
async function recoverTail(
  host: Host,
  file: DiskFile,
  segment: Segment,
  synced: SegmentExtent | undefined,
  isCopy: boolean,
): Promise<void> {
  if (synced !== undefined) segment.skip(synced);
  await rewriteTail(host, file, file, segment, { mayBeTorn: true, isCopy });
}

/** Replaces the newest segment by a copy, because a silent previous writer may still have it open and write to it. */
async function copyTail(host: Host, dir: string, file: DiskFile, segment: Segment, tail: TailState): Promise<void> {
  const temporary = temporaryName(segment.name);
  const copy = await host.disk.open(`${dir}/${temporary}`, 'create');
  try {
    await rewriteTail(host, file, copy, segment, tail);
  } finally {
    await copy.close();
  }
  await commitTemporary(host.disk, dir, temporary, segment.name);
}

/**
 * Verifies the blocks that the newest segment does not have yet, and writes them to `target`, which may be the same
 * file. After a failed sync, the page cache may hold pages that look written and that later syncs skip; only bytes
 * written again are sure to reach the disk.
 */
async function rewriteTail(
  host: Host,
  file: DiskFile,
  target: DiskFile,
  segment: Segment,
  { mayBeTorn, isCopy }: TailState,
): Promise<void> {
  const size = await file.size();
  await writeAll(target, headerBytes(segment.header), 0);
  try {
    const hasFreeSpace = await segment.scan(file, size, host.digest, (bytes, at) => writeAll(target, bytes, at));
    // Skip the check for a copy of a live log: its end may have been copied later than the free space before it.
    if (hasFreeSpace && !isCopy) await checkFreeSpace(file, segment, size);
  } catch (error) {
    if (!mayBeTorn || !(error instanceof SegmentError) || error.cause !== undefined) throw error;
    let rest = await readRange(file, segment.size, size);
    // A copy may have caught only the start of free space before an append overwrote it. No block begins with 0.
    if (isCopy && rest[0] === 0) rest = rest.subarray(0, 0);
    const tail = recoverTornWrite(rest, segment, host.digest);
    // Not a torn write: more than one append is damaged.
    if (tail === undefined) throw error;
    // If only the first read was faulty, the block is complete and may be acknowledged. Then it must not be cut off.
    if (!equalBytes(tail.block, rest.subarray(0, tail.block.length))) {
      await target.truncate(segment.size);
      // Without this sync, another power cut could mix the new block with the old one, which would look like damage.
      await target.sync();
    }
    await writeAll(target, tail.block, segment.size);
    if (tail.block.length > 0) segment.extend(segment.size + tail.block.length, tail.last);
  }
  // Truncates even if the size looks right: an earlier recovery may have truncated the file, but failed to sync it.
  await target.truncate(segment.size);
  await target.sync();
}
