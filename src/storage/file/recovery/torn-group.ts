// A disk writes each sector completely or not at all, but the sectors of one write in any order. So if the power fails
// while a group is written over free space, later entries can be there without earlier ones. The sectors in between
// still have the zeros of free space, which tells them from damage. etcd does the same, in `isTornEntry`. See ADR 019.

import { SYNC_BYTES } from '../../../codecs/bytes/avro-container.js';
import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { findFrame } from '../../../log/format/frame.js';
import { canBeInFreeSpace, OVERWRITE_BYTES_MAX, SECTOR_BYTES } from '../segments/free-space.js';

/** The most bytes before the entries of a block that is written over free space. */
const COUNT_AND_SIZE_BYTES = 5;

/** What follows the last complete block of a segment. */
interface Tail {
  readonly bytes: Uint8Array;
  /** Where it begins in the file. */
  readonly position: number;
  readonly syncMarker: Uint8Array;
}

/**
 * True if all valid frames from byte `from` on could belong to a single interrupted append.
 *
 * @param after frames up to this offset are ignored
 */
export function isOneAppend(tail: Tail, from: number, after: number): boolean {
  const limit = endOfEntries(tail);
  for (let at = from; ;) {
    const frame = findFrame(tail.bytes, at, after);
    if (frame === undefined) return true;
    if (frame.end > limit) return false;
    const hasGap = frame.at !== at;
    if (hasGap && (!hasUnwrittenSector(tail, at, frame.at) || hasBlockEnd(tail, at, frame.at))) return false;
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

/** Whether a range has a sync marker, other than that of free space, which is at the end of a sector. */
function hasBlockEnd({ bytes, position, syncMarker }: Tail, from: number, to: number): boolean {
  for (let end = from + SYNC_BYTES; end <= to; end++)
    if ((position + end) % SECTOR_BYTES !== 0 && equalBytes(bytes.subarray(end - SYNC_BYTES, end), syncMarker))
      return true;
  return false;
}

/** An upper bound for the position at which the interrupted append's entries end. */
function endOfEntries(tail: Tail): number {
  if (hasUnwrittenSector(tail, 0, COUNT_AND_SIZE_BYTES)) return OVERWRITE_BYTES_MAX;
  const reader = new ByteReader(tail.bytes);
  try {
    reader.long();
    return Math.min(OVERWRITE_BYTES_MAX, reader.long() + reader.at);
  } catch {
    return 0;
  }
}
