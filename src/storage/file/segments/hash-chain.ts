import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { follows, readFrame, type Digest, type Frame } from '../../../log/format/frame.js';
import { SegmentError, type SegmentBlock } from './segment-reader.js';

/** An entry and its digest. */
export interface EntryRef {
  readonly offset: number;
  readonly digest: Uint8Array;
}

/** True if both are the same entry, and so have the same entries before them. */
export function isSameEntry(one: EntryRef, other: EntryRef): boolean {
  return one.offset === other.offset && equalBytes(one.digest, other.digest);
}

/** Verifies that each entry has the next offset and the digest of the previous entry. */
export class HashChain implements EntryRef {
  offset: number;
  digest: Uint8Array;
  readonly #digestOf: Digest;

  constructor(start: EntryRef, digestOf: Digest) {
    this.offset = start.offset;
    this.digest = start.digest;
    this.#digestOf = digestOf;
  }

  /** Verifies the entry at a position. @throws a `ValueError` `Damaged`, and does not advance */
  verifyNext(bytes: Uint8Array, at: number, end: number): Frame {
    const frame = readFrame(bytes, at, end);
    if (frame.offset !== this.offset + 1)
      throw new ValueError('Damaged', `has entry ${frame.offset} instead of ${this.offset + 1}`);
    if (!follows(bytes, frame, this.digest))
      throw new ValueError('Damaged', `has an entry ${frame.offset} that does not continue the previous one`);
    this.advance(bytes, frame);
    return frame;
  }

  /** Advances past an entry that was written or verified. */
  advance(bytes: Uint8Array, { at, end, digest }: Pick<Frame, 'at' | 'end' | 'digest'>): void {
    this.offset++;
    this.digest = digest?.slice() ?? this.#digestOf(bytes.subarray(at, end));
  }

  /** Verifies all entries of a block. @throws SegmentError, after advancing past the last valid entry */
  verifyBlock(block: SegmentBlock): void {
    forEachFrame(block, (at) => this.verifyNext(block.bytes, at, block.end));
  }
}

/** Calls `read` for each entry of a block. @throws SegmentError */
export function forEachFrame(block: SegmentBlock, read: (at: number) => Frame): void {
  let at = block.from;
  let count = 0;
  try {
    for (; at < block.end; count++) at = read(at).end;
  } catch (error) {
    if (error instanceof ValueError) throw new SegmentError(error.message, block.windowStart + at);
    throw error;
  }
  if (count !== block.count)
    throw new SegmentError(`has a block of ${count} entries that should have ${block.count}`, block.position);
}
