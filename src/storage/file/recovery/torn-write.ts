import { SYNC_BYTES, writeBlock } from '../../../codecs/bytes/avro-container.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { findFrame, type Digest } from '../../../log/format/frame.js';
import { readRange } from '../files/atomic-write.js';
import type { DiskFile } from '../host/disk.js';
import { canBeInFreeSpace, isFreeSpace, OVERWRITE_BYTES_MAX, SECTOR_BYTES } from '../segments/free-space.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { SegmentError } from '../segments/segment-reader.js';
import type { Segment } from '../segments/segment.js';

/** The complete entries of an incomplete block. */
interface Salvaged {
  /** The entries as a block of their own; empty if there are none. */
  readonly block: Uint8Array;
  /** The position after the last of them. */
  readonly at: number;
}

/** The most bytes before the entries of a block that is written over free space. */
const COUNT_AND_SIZE_BYTES = 5;

/** What follows the last complete block of a segment. */
interface Tail {
  readonly bytes: Uint8Array;
  /** Where it begins in the file. */
  readonly position: number;
  readonly syncMarker: Uint8Array;
}

/** Reads complete entries after the last complete block, up to the first invalid one. */
export function salvageEntries(bytes: Uint8Array, chain: HashChain, sync: Uint8Array): Salvaged {
  const before = chain.offset;
  const from = entriesStart(bytes);
  let at = from;
  try {
    while (at < bytes.length) at = chain.verifyNext(bytes, at, bytes.length).end;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
  }
  const to = new ByteWriter(at - from + 64);
  if (chain.offset > before) writeBlock(to, chain.offset - before, bytes.subarray(from, at), sync);
  return { block: to.since(0), at };
}

/**
 * Recovers the entries of an interrupted append, up to the first incomplete one. Returns undefined if the valid entries
 * after that show that the file is damaged.
 *
 * @param bytes what follows the complete blocks of the segment
 */
export function recoverTornWrite(
  bytes: Uint8Array,
  { size, last: before, header: { syncMarker } }: Segment,
  digest: Digest,
): { readonly block: Uint8Array; readonly last: EntryRef } | undefined {
  const last = new HashChain(before, digest);
  const { block, at } = salvageEntries(bytes, last, syncMarker);
  // If no entry was salvaged, search from byte 0: the block's count and size may be torn or unwritten, too.
  const from = block.length === 0 ? 0 : at;
  const after = from === 0 && bytes[0] === 0 ? last.offset + 1 : last.offset;
  return isOneAppend({ bytes, position: size, syncMarker }, from, after) ? { block, last } : undefined;
}

/**
 * True if what follows the complete blocks of a segment can be an append that is running or was interrupted. Readers
 * and `verify` report anything else as damage, also a last append that is faulty although all its sectors were written.
 */
export function isUnfinishedAppend(bytes: Uint8Array, segment: Segment, digest: Digest): boolean {
  if (recoverTornWrite(bytes, segment, digest) === undefined) return false;
  const tail = { bytes, position: segment.size, syncMarker: segment.header.syncMarker };
  const end = endOfBlock(tail);
  return end === undefined || hasUnwrittenSector(tail, 0, end);
}

/** Where a faulty block ends, by its size or by its sync marker. Undefined if its end was not written. */
function endOfBlock(tail: Tail): number | undefined {
  const { bytes } = tail;
  const bySize = declaredEnd(bytes) + SYNC_BYTES;
  const fits = bySize > SYNC_BYTES && (bySize === bytes.length || isFreeSpace(bytes, bySize));
  return fits ? bySize : findBlockEnd(tail, 0, bytes.length);
}

/**
 * Throws if the free space after a segment's entries holds further entries: the end is then torn or damaged. The very
 * next entry is allowed, since an interrupted append can leave it there without its block. @throws SegmentError
 */
export async function checkFreeSpace(file: DiskFile, { size, last }: Segment, to: number): Promise<void> {
  const rest = await readRange(file, size, to);
  // A running writer has appended since.
  if (!isFreeSpace(rest, 0)) return;
  if (findFrame(rest, 0, last.offset + 1) !== undefined) throw new SegmentError('lacks entries', size);
}

/** A segment is damaged if this many scans fail at the same position. An append in progress can fail fewer scans. */
const SCANS = 3;

/** Verifies a segment up to its end, while its writer may append to it. @throws SegmentError, as `Segment.scan` does */
export async function scanToEnd(file: DiskFile, segment: Segment, digest: Digest): Promise<void> {
  for (let left = SCANS, at = 0; ;) {
    try {
      const to = await file.size();
      if (await segment.scan(file, to, digest)) await checkFreeSpace(file, segment, to);
      return;
    } catch (error) {
      if (segment.size > at) {
        left = SCANS;
        at = segment.size;
      }
      if (--left === 0) throw error;
    }
  }
}

/** The position of the first entry of a block that may be incomplete. */
export function entriesStart(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes);
  try {
    reader.long();
    reader.long();
    return reader.at;
  } catch {
    return 0;
  }
}

/**
 * True if all valid frames from byte `from` on could belong to a single interrupted append.
 *
 * A disk writes each sector completely or not at all, but the sectors of one write in any order. So if the power fails
 * while a group is written over free space, later entries can be there without earlier ones. The sectors in between
 * still have the zeros of free space, which tells them from damage. etcd does the same, in `isTornEntry`.
 * See docs/design/folders-and-backups.md#groups-over-free-space.
 *
 * After a crash, memoir cannot always tell an unfinished write from a faulty disk. If the disk has zeroed a sector of
 * the last completed write, memoir takes that write for unfinished, and discards up to 32 KiB of acknowledged batches
 * without an error. Conversely, if a power cut has left a sector half written, memoir can report the log as `Damaged`
 * although nothing acknowledged is lost. In that case, run `memoir repair`, which keeps all acknowledged batches.
 *
 * @param after frames up to this offset are ignored
 */
function isOneAppend(tail: Tail, from: number, after: number): boolean {
  const limit = endOfEntries(tail);
  for (let at = from; ;) {
    const frame = findFrame(tail.bytes, at, after);
    if (frame === undefined) return true;
    if (frame.end > limit) return false;
    const hasGap = frame.at !== at;
    if (hasGap && (!hasUnwrittenSector(tail, at, frame.at) || findBlockEnd(tail, at, frame.at) !== undefined))
      return false;
    at = frame.end;
  }
}

/** Whether a byte range touches a sector that still holds free space. Ignores any sync marker at the sector's end. */
function hasUnwrittenSector({ bytes, position }: Tail, from: number, to: number): boolean {
  for (let start = from - ((position + from) % SECTOR_BYTES); start < to; start += SECTOR_BYTES) {
    // Check at least one byte, since `every` is true for an empty range.
    const first = Math.max(0, start);
    const end = Math.max(1, start + SECTOR_BYTES - SYNC_BYTES);
    if (bytes.subarray(first, end).every((byte, i) => canBeInFreeSpace(byte, first + i))) return true;
  }
  return false;
}

/** The position after the first sync marker in a range, other than that of free space, which ends a sector. */
function findBlockEnd({ bytes, position, syncMarker }: Tail, from: number, to: number): number | undefined {
  const range = Buffer.from(bytes.buffer, bytes.byteOffset, to);
  for (let at = range.indexOf(syncMarker, from); at >= 0; at = range.indexOf(syncMarker, at + 1))
    if ((position + at + SYNC_BYTES) % SECTOR_BYTES !== 0) return at + SYNC_BYTES;
  return undefined;
}

/** An upper bound for the position at which the interrupted append's entries end. */
function endOfEntries(tail: Tail): number {
  if (hasUnwrittenSector(tail, 0, COUNT_AND_SIZE_BYTES)) return OVERWRITE_BYTES_MAX;
  return Math.min(OVERWRITE_BYTES_MAX, declaredEnd(tail.bytes));
}

/** Where the entries of a block end according to its size; 0 if that cannot be read. */
function declaredEnd(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes);
  try {
    reader.long();
    return reader.long() + reader.at;
  } catch {
    return 0;
  }
}
