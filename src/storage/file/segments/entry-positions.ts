import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { binarySearch } from '../../../platform/collections/binary-search.js';
import { BODY_AT, frameAt, frameLength, verifiedBodyEnd, type Frame } from '../../../log/format/frame.js';
import { SegmentError } from './segment-reader.js';

/** A sparse index of a segment: the offset of an entry, its position, a later offset, its position … */
export type Positions = ArrayLike<number>;

/** A range of a segment that begins with an entry, or with the sync marker before a block. */
export interface EntrySpan {
  /** The offset of its first entry. */
  readonly offset: number;
  readonly from: number;
  readonly to: number;
}

/** The number of pairs whose offset is at most the given one. */
export function pairsUpTo(positions: Positions, offset: number): number {
  return binarySearch(0, positions.length / 2, (pair) => positions[2 * pair]! > offset);
}

/** The most bytes that are read at once, unless a single block is larger. */
const SPAN_BYTES_MAX = 2 ** 20;

/**
 * The byte range that contains entry `first`, and the following entries up to `last` or the size limit.
 *
 * @param end the position after the last entry that `positions` cover
 */
export function spanOf(positions: Positions, first: number, last: number, end: number): EntrySpan {
  const start = 2 * (pairsUpTo(positions, first) - 1);
  const from = positions[start + 1]!;
  let next = start + 2;
  while (next < positions.length && positions[next]! <= last && positions[next + 1]! - from < SPAN_BYTES_MAX) next += 2;
  return { offset: positions[start]!, from, to: positions[next + 1] ?? end };
}

/**
 * Finds and verifies the entries between two offsets in the bytes of a span. Others are skipped by their length.
 *
 * @returns where each body begins and ends, at least for the entry `first`
 * @throws SegmentError
 */
export function bodiesIn(bytes: Uint8Array, span: EntrySpan, sync: Uint8Array, first: number, last: number): number[] {
  const bounds: number[] = [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  try {
    for (let { offset } = span; offset <= last; offset++) {
      at = skipToFrame(bytes, at, sync);
      if (at >= bytes.length) break;
      const length = frameLength(bytes, at, bytes.length);
      if (offset >= first) {
        const end = verifiedBodyEnd(view, at, length);
        const found = new ByteReader(bytes, at + BODY_AT, end).long();
        if (found !== offset) throw new ValueError('Damaged', `has entry ${found} instead of ${offset}`);
        bounds.push(at + BODY_AT, end);
      }
      at += length;
    }
  } catch (error) {
    if (error instanceof ValueError) throw new SegmentError(error.message, span.from + at);
    throw error;
  }
  if (bounds.length === 0 || bytes.length < span.to - span.from)
    throw new SegmentError(`ends before entry ${first + bounds.length / 2}`, span.from + bytes.length);
  return bounds;
}

/** Like `bodiesIn`, but returns whole frames. */
export function framesIn(bytes: Uint8Array, span: EntrySpan, sync: Uint8Array, first: number, last: number): Frame[] {
  const bounds = bodiesIn(bytes, span, sync, first, last);
  const frames: Frame[] = [];
  for (let i = 0; i < bounds.length; i += 2) {
    const at = bounds[i]! - BODY_AT;
    frames.push(frameAt(bytes, at, frameLength(bytes, at, bytes.length)));
  }
  return frames;
}

/** At the end of a block, skips its sync marker, and the count and size of the next one. */
function skipToFrame(bytes: Uint8Array, at: number, sync: Uint8Array): number {
  for (let i = 0; i < sync.length; i++) if (bytes[at + i] !== sync[i]) return at;
  const reader = new ByteReader(bytes, at + sync.length);
  if (reader.done) return reader.at;
  reader.long();
  reader.long();
  return reader.at;
}
