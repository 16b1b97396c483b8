import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { appendRange, type ByteRange } from './byte-edits.js';
import { SharedLimit, type Cache } from './shared-limit.js';

const limit = new SharedLimit(2 ** 25, 1 / 32);

/** The memory of a base outside its page. */
const OVERHEAD_BYTES = 56;
const PAGE_BYTES = { min: 2 ** 10, max: 2 ** 16 };

/**
 * Where the numbers of a base are, from the start of its record in a page. An object for each base would cost more
 * cache misses, and the garbage collector would have to move it.
 */
const FIELDS = { position: 0, spent: 8, versions: 16, size: 20, crc: 24, row: 28 };

/** The copy of a row that the segment has whole. It is valid until the next call of `add`. */
export class BaseRow implements ByteRange {
  /** The number of its page times the largest size of a page, plus its place in that page. */
  readonly address: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  readonly #at: number;

  constructor(pages: readonly ByteWriter[], address: number) {
    const { bytes, view } = pages[Math.floor(address / PAGE_BYTES.max)]!;
    this.address = address;
    this.bytes = bytes;
    this.view = view;
    this.#at = address % PAGE_BYTES.max;
    this.start = this.#at + FIELDS.row;
    this.end = this.start + view.getInt32(this.#at + FIELDS.size);
  }

  get crc(): number {
    return this.view.getInt32(this.#at + FIELDS.crc);
  }

  /** Its position after the header of the segment. Until its block ends, its position among the block's frames. */
  get position(): number {
    return this.view.getFloat64(this.#at + FIELDS.position);
  }

  set position(position: number) {
    this.view.setFloat64(this.#at + FIELDS.position, position);
  }

  /** Counts a patch. Returns false if it raises the mean size of the versions since the base, which is one of them. */
  spend(size: number): boolean {
    const { view } = this;
    const versions = view.getInt32(this.#at + FIELDS.versions) + 1;
    const spent = view.getFloat64(this.#at + FIELDS.spent) + size;
    view.setInt32(this.#at + FIELDS.versions, versions);
    view.setFloat64(this.#at + FIELDS.spent, spent);
    return size * versions < spent;
  }
}

/**
 * The rows to which a writer can refer. The old row of an update is the new row of the one before, so each base is
 * listed under the checksum of its newest version, and no key has to be decoded. A wrong match only wastes bytes.
 */
export class BaseRows implements Cache {
  bytes = 0;
  readonly #addressByVersion = new Map<number, number>();
  #pages: ByteWriter[] = [];
  /** The addresses of the bases in the block that is being written, in ascending order. */
  #inBlock: number[] = [];

  /** Returns the base of a version, and removes it from the list. */
  take(crc: number): BaseRow | undefined {
    const address = this.#addressByVersion.get(crc);
    if (address === undefined) return undefined;
    this.#addressByVersion.delete(crc);
    return new BaseRow(this.#pages, address);
  }

  list(crc: number, { address }: BaseRow): void {
    this.#addressByVersion.set(crc, address);
  }

  /** @param position that of the row among the frames of its block */
  add(row: ByteRange, crc: number, position: number): void {
    const size = row.end - row.start;
    const page = this.#pageFor(FIELDS.row + size);
    const { at, view } = page;
    view.setFloat64(at + FIELDS.position, position);
    view.setFloat64(at + FIELDS.spent, size);
    view.setInt32(at + FIELDS.versions, 1);
    view.setInt32(at + FIELDS.size, size);
    view.setInt32(at + FIELDS.crc, crc);
    page.at += FIELDS.row;
    appendRange(row.bytes, row.start, row.end, page);
    const address = (this.#pages.length - 1) * PAGE_BYTES.max + at;
    this.#addressByVersion.set(crc, address);
    this.#inBlock.push(address);
    this.bytes += OVERHEAD_BYTES;
  }

  isInBlock({ address }: BaseRow): boolean {
    return this.#inBlock.length > 0 && address >= this.#inBlock[0]!;
  }

  /** @param start the position of the block's frames after the header, which depends on their size */
  endBlock(start: number): void {
    for (const address of this.#inBlock) new BaseRow(this.#pages, address).position += start;
    this.#inBlock = [];
  }

  clear(): void {
    this.#addressByVersion.clear();
    this.#pages = [];
    this.#inBlock = [];
    this.bytes = 0;
  }

  /** Pages grow, so that a log with few updates takes little memory. A record above the largest size fills its own. */
  #pageFor(recordBytes: number): ByteWriter {
    const last = this.#pages.at(-1);
    if (last !== undefined && last.at + recordBytes <= last.bytes.length) return last;
    const size = Math.max(recordBytes, Math.min(PAGE_BYTES.max, PAGE_BYTES.min + this.bytes));
    limit.charge(this, size + OVERHEAD_BYTES * Math.floor(size / recordBytes));
    const page = new ByteWriter(size);
    this.#pages.push(page);
    this.bytes += size;
    return page;
  }
}
