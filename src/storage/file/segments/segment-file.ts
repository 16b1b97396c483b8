import { settled, type Steps } from '../../../platform/async/steps.js';
import { writeSteps } from '../files/atomic-write.js';
import { hasCode, type DiskFile, type SyncDiskFile } from '../host/disk.js';
import type { BufferPool } from './buffer-pool.js';
import {
  FREE_SPACE_BYTES_MIN,
  FREE_SPACE_HEAD_BYTES,
  freeSpaceHead,
  isFreeSpace,
  OVERWRITE_BYTES_MAX,
  SECTOR_BYTES,
} from './free-space.js';

/** Errors of a write that found no room for the bytes. */
const NO_SPACE = ['ENOSPC', 'EDQUOT', 'EFBIG'];

export function isNoSpace(error: unknown): boolean {
  return NO_SPACE.some((code) => hasCode(error, code));
}

/** Free space is preallocated after this many small blocks in a row. */
const SMALL_BLOCKS = 4;

/**
 * The size of new free space: this share of the bytes appended since the last large block, up to a limit. So little is
 * wasted if another large block removes it.
 */
const SPACE_SHARE = 1 / 4;
const SPACE_BYTES_MAX = 2 ** 18;

/** Writes blocks to the end of a segment, over free space if there is some. */
export class SegmentFile {
  readonly #file: DiskFile | SyncDiskFile;
  readonly #syncMarker: Uint8Array;
  readonly #buffers: BufferPool;
  /** The size of the file if it has free space, or else 0. */
  #end = 0;
  /** The small blocks since the last large one, and their size. */
  #smallBlocks = 0;
  #smallBytes = 0;
  #isDiskFull = false;

  constructor(file: DiskFile | SyncDiskFile, syncMarker: Uint8Array, buffers: BufferPool) {
    this.#file = file;
    this.#syncMarker = syncMarker;
    this.#buffers = buffers;
  }

  /**
   * Writes a block at `at`, the end of the existing entries. Preallocates free space only for write-through files
   * (Linux), the case in which it was measured to help.
   *
   * @param mayBlock whether a write over free space may block the event loop
   */
  append(block: Uint8Array, at: number, mayBlock: boolean): Steps<void> {
    const isSmall = block.length <= OVERWRITE_BYTES_MAX;
    this.#smallBlocks = isSmall ? this.#smallBlocks + 1 : 0;
    this.#smallBytes = isSmall ? this.#smallBytes + block.length : 0;
    const canOverwrite = this.#smallBlocks > SMALL_BLOCKS && !this.#isDiskFull && this.#file.writesThrough === true;
    if (!canOverwrite) return this.#writeAtEnd(block, at);
    const rest = this.#end - at - block.length;
    if (rest < FREE_SPACE_BYTES_MIN) return this.#writeWithFreeSpace(block, at, mayBlock);
    const head = freeSpaceHead(rest);
    return writeSteps(this.#file, this.#join(block, head, block.length + head.length), at, mayBlock);
  }

  /** Writes a block with nothing after it. */
  *#writeAtEnd(block: Uint8Array, at: number): Steps<void> {
    if (this.#end > at) yield* settled(this.#file.truncate(at));
    this.#end = 0;
    yield* writeSteps(this.#file, block, at);
  }

  /** Writes a block, and new free space after it if the disk has room. */
  *#writeWithFreeSpace(block: Uint8Array, at: number, mayBlock: boolean): Steps<void> {
    const to = at + block.length;
    const space = Math.max(FREE_SPACE_BYTES_MIN, Math.min(SPACE_BYTES_MAX, this.#smallBytes * SPACE_SHARE));
    this.#end = Math.ceil((to + space) / SECTOR_BYTES) * SECTOR_BYTES;
    const bytes = this.#join(block, freeSpaceHead(this.#end - to), this.#end - at);
    bytes.set(this.#syncMarker, bytes.length - this.#syncMarker.length);
    try {
      yield* writeSteps(this.#file, bytes, at, mayBlock);
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      this.#isDiskFull = true;
      // The failed write may have stored a part of its bytes.
      yield* this.#writeAtEnd(block, at);
    }
  }

  /** A block, the head of the free space after it, and zeros up to a length. */
  #join(block: Uint8Array, head: Uint8Array, length: number): Uint8Array {
    const bytes = this.#buffers.allocate(length);
    bytes.set(block);
    bytes.set(head, block.length);
    return bytes;
  }

  /** Call when an append has failed: what follows the entries is then unknown. */
  forgetFreeSpace(): void {
    this.#end = 0;
  }

  /** Removes the free space, durably. Leaves the file alone if there is something else after the entries. */
  *cutFreeSpace(at: number): Steps<void> {
    if (this.#end === 0) return;
    this.#end = 0;
    const found = new Uint8Array(FREE_SPACE_HEAD_BYTES);
    yield* settled(this.#file.read(found, at));
    if (!isFreeSpace(found, 0)) return;
    yield* settled(this.#file.truncate(at));
    yield* settled(this.#file.sync());
  }
}
