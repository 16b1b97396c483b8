import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import type { DiskFile } from '../host/disk.js';
import { readRange } from '../files/atomic-write.js';
import { FREE_SPACE_HEAD_BYTES, isFreeSpace } from './free-space.js';

const CHUNK_BYTES = 2 ** 20;
/** The bytes needed to read a block's count and size (up to ten bytes each), or to recognize free space. */
const HEAD_BYTES = Math.max(20, FREE_SPACE_HEAD_BYTES);

/** A fault in a segment, at a position in the file. */
export class SegmentError extends ValueError {
  constructor(
    says: string,
    readonly byte: number,
    cause?: unknown,
  ) {
    super('Damaged', says);
    this.cause = cause;
  }
}

/** A block of a segment: the entries of one append. */
export interface SegmentBlock {
  /** Its position in the file. */
  readonly position: number;
  readonly count: number;
  /** The part of the file in memory, which begins at the file position `windowStart`. */
  readonly bytes: Uint8Array;
  readonly windowStart: number;
  /** Where the entries begin and end in `bytes`. */
  readonly from: number;
  readonly end: number;
}

/**
 * Reads the blocks of a range of a segment, with 1 MiB in memory, or one block if that is larger. Each read uses a new
 * buffer, so callers may keep views of it.
 */
export class SegmentReader {
  readonly #file: DiskFile;
  readonly #sync: Uint8Array;
  readonly #to: number;
  #reader = new ByteReader(new Uint8Array(0));
  #base: number;
  /** The number of bytes that the next block needs. */
  #needed = HEAD_BYTES;
  #isAtFreeSpace = false;

  constructor(file: DiskFile, sync: Uint8Array, from: number, to: number) {
    this.#file = file;
    this.#sync = sync;
    this.#base = from;
    this.#to = to;
  }

  /** The position of the next block in the file. */
  get position(): number {
    return this.#base + this.#reader.at;
  }

  /** Whether the blocks end with free space. */
  get isAtFreeSpace(): boolean {
    return this.#isAtFreeSpace;
  }

  /** The bytes of the buffer that were read so far, and their position in the file. */
  get consumed(): { readonly bytes: Uint8Array; readonly at: number } {
    return { bytes: this.#reader.bytes.subarray(0, this.#reader.at), at: this.#base };
  }

  /** The next block, or undefined if the buffer does not hold all of it. @throws SegmentError */
  next(): SegmentBlock | undefined {
    const reader = this.#reader;
    const { at, bytes } = reader;
    const left = bytes.length - at;
    if (left < HEAD_BYTES && this.#base + bytes.length < this.#to) return this.#need(HEAD_BYTES);
    this.#isAtFreeSpace = isFreeSpace(bytes, at);
    if (left === 0 || this.#isAtFreeSpace) return undefined;
    const count = this.#long('count');
    const size = this.#long('size');
    const from = reader.at;
    const end = from + size;
    reader.at = at;
    if (count <= 0 || size <= 0)
      throw new SegmentError(`has a block of ${count} entries and ${size} bytes`, this.position);
    const length = end + this.#sync.length - at;
    if (length > this.#to - this.position) throw new SegmentError('ends within a block', this.position);
    if (length > left) return this.#need(length);
    if (!equalBytes(bytes.subarray(end, end + this.#sync.length), this.#sync))
      throw new SegmentError('has no sync marker at the end of a block', this.#base + end);
    reader.at = end + this.#sync.length;
    return { position: this.#base + at, count, bytes, windowStart: this.#base, from, end };
  }

  /** Reads on so that the buffer holds the next block; returns false at the end. @throws SegmentError */
  async fill(): Promise<boolean> {
    const from = this.position;
    if (from >= this.#to || this.#isAtFreeSpace) return false;
    const to = Math.min(this.#to, from + Math.max(CHUNK_BYTES, this.#needed));
    let bytes: Uint8Array;
    try {
      bytes = await readRange(this.#file, from, to);
    } catch (cause) {
      throw new SegmentError('cannot be read', from, cause);
    }
    // Accept a short read that still covers the next block: a running writer may have truncated free space.
    if (bytes.length < Math.min(this.#needed, to - from))
      throw new SegmentError('became shorter while it was read', from + bytes.length);
    this.#base = from;
    this.#reader = new ByteReader(bytes);
    return true;
  }

  #need(length: number): undefined {
    this.#needed = length;
  }

  #long(what: string): number {
    const { position } = this;
    try {
      return this.#reader.long();
    } catch {
      throw new SegmentError(`has an incomplete or invalid ${what} of a block`, position);
    }
  }
}

/** The blocks of a segment, one after the other. */
export async function* blocksOf(
  file: DiskFile,
  {
    header,
    size,
  }: { readonly header: { readonly size: number; readonly syncMarker: Uint8Array }; readonly size: number },
): AsyncGenerator<SegmentBlock, void, undefined> {
  const reader = new SegmentReader(file, header.syncMarker, header.size, size);
  do {
    for (let block = reader.next(); block !== undefined; block = reader.next()) yield block;
  } while (await reader.fill());
}
