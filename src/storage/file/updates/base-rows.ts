import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { appendRange, type ByteRange } from './byte-edits.js';
import { SharedLimit, type Cache } from './shared-limit.js';

const limit = new SharedLimit(2 ** 25, 1 / 32);

/** The memory of a base beside its bytes. */
const OVERHEAD_BYTES = 160;
const PAGE_BYTES = { min: 2 ** 10, max: 2 ** 16 };

/** The position of a block's frames after the header. It depends on their size, so it is known only after them. */
export interface BlockPlace {
  start: number;
}

/** A copy of a row that the segment has whole. */
export interface BaseRow extends ByteRange {
  readonly crc: number;
  readonly block: BlockPlace;
  /** Its position among the frames of its block. */
  readonly position: number;
  /** The versions of the row that it has served, and the bytes that they have taken. Both include itself. */
  versions: number;
  spent: number;
}

/**
 * The rows to which a writer can refer. The old row of an update is the new row of the one before, so each base is
 * listed under the checksum of its newest version, and no key has to be decoded. A wrong match only wastes bytes.
 */
export class BaseRows implements Cache {
  bytes = 0;
  readonly #byVersion = new Map<number, BaseRow>();
  #page = new ByteWriter(0);

  /** Returns the base of a version, and removes it from the list. */
  take(crc: number): BaseRow | undefined {
    const base = this.#byVersion.get(crc);
    if (base !== undefined) this.#byVersion.delete(crc);
    return base;
  }

  list(crc: number, base: BaseRow): void {
    this.#byVersion.set(crc, base);
  }

  add(row: ByteRange, crc: number, block: BlockPlace, position: number): void {
    const size = row.end - row.start;
    if (this.#page.at + size > this.#page.bytes.length) this.#addPage(size);
    const page = this.#page;
    const start = page.at;
    appendRange(row.bytes, row.start, row.end, page);
    const { bytes, view, at: end } = page;
    this.list(crc, { bytes, view, start, end, crc, block, position, versions: 1, spent: size });
    this.bytes += OVERHEAD_BYTES;
  }

  clear(): void {
    this.#byVersion.clear();
    this.#page = new ByteWriter(0);
    this.bytes = 0;
  }

  /** Pages grow, so that a log with few updates takes little memory. */
  #addPage(rowBytes: number): void {
    const size = Math.max(rowBytes, Math.min(PAGE_BYTES.max, PAGE_BYTES.min + this.bytes));
    limit.charge(this, size + OVERHEAD_BYTES * Math.floor(size / rowBytes));
    this.#page = new ByteWriter(size);
    this.bytes += size;
  }
}
