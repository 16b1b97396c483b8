import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { writeBlock } from '../../../codecs/bytes/avro-container.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { findFrame, type Digest } from '../../../log/format/frame.js';
import { readRange } from '../files/atomic-write.js';
import type { DiskFile } from '../host/disk.js';
import { isFreeSpace } from '../segments/free-space.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { SegmentError } from '../segments/segment-reader.js';
import type { Segment } from '../segments/segment.js';
import { isOneAppend } from './torn-group.js';

/** The complete entries of an incomplete block. */
interface Salvaged {
  /** The entries as a block of their own; empty if there are none. */
  readonly block: Uint8Array;
  /** The position after the last of them. */
  readonly at: number;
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
