import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter, writeUint32 } from '../../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { binarySearch } from '../../../platform/collections/binary-search.js';
import type { OffsetRange } from '../../../log/history/archive.js';
import { RUN_SIZES } from './run-sizes.js';

// The postings of a run as bytes; src/log/format/format.md describes them.

/** All that is needed to read and verify an entry without the rest of its block. */
export interface EntryLocation {
  readonly offset: number;
  readonly block: number;
  /** The position of the body in the block. */
  readonly at: number;
  readonly length: number;
  readonly checksum: number;
  /** The fingerprint of its schema. */
  readonly schema: string;
}

export interface Posting extends EntryLocation {
  readonly key: number;
}

/** Three numbers for each page: the key and the offset of its first posting, and where the page ends. */
export type Directory = readonly number[];

export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** Encodes postings, which are added by ascending key, and for each key by ascending offset. */
export class PageWriter {
  readonly #schemas: readonly string[];
  readonly #pages = new ByteWriter();
  readonly #page = new ByteWriter();
  readonly #directory: number[] = [];
  #count = 0;
  /** The fields of the previous posting in the page. */
  #key = 0;
  #offset = 0;
  #block = 0;

  constructor(schemas: readonly string[]) {
    this.#schemas = schemas;
  }

  add(key: number, { offset, block, at, length, checksum, schema }: EntryLocation): void {
    const page = this.#page;
    if (page.at === 0) this.#directory.push(key, offset);
    page.long(key - this.#key);
    page.long(offset - this.#offset);
    page.long(block - this.#block);
    page.long(at);
    page.long(length);
    writeUint32(page, checksum);
    page.long(this.#schemas.indexOf(schema));
    this.#key = key;
    this.#offset = offset;
    this.#block = block;
    if (++this.#count % RUN_SIZES.pagePostings === 0) this.#endPage();
  }

  finish(): { readonly pages: Uint8Array; readonly directory: Directory; readonly postings: number } {
    if (this.#page.at > 0) this.#endPage();
    return { pages: this.#pages.bytes.slice(0, this.#pages.at), directory: this.#directory, postings: this.#count };
  }

  #endPage(): void {
    writeChecked(this.#pages, this.#page);
    this.#directory.push(this.#pages.at);
    this.#page.at = this.#key = this.#offset = this.#block = 0;
  }
}

/** The postings of consecutive pages. @throws a `ValueError` `Damaged` */
export function* postingsIn(pages: Uint8Array, schemas: readonly string[]): Generator<Posting, undefined> {
  for (const from = new ByteReader(pages); !from.done;) {
    const page = readChecked(from);
    for (let key = 0, offset = 0, block = 0; !page.done;) {
      key += page.long();
      offset += page.long();
      block += page.long();
      const at = page.long();
      const length = page.long();
      const checksum = page.uint32();
      yield { key, offset, block, at, length, checksum, schema: schemas[page.long()]! };
    }
  }
}

/** The pages that can have postings of a key between two offsets. */
export function pagesWith(directory: Directory, key: number, { from, to }: OffsetRange): ByteRange {
  const startOf = (page: number): number => (page > 0 ? directory[3 * page - 1]! : 0);
  return { start: startOf(pagesUpTo(directory, key, from) - 1), end: startOf(pagesUpTo(directory, key, to)) };
}

/** Yields the first offset of each page whose first posting has `key` and an offset in [from, to]. */
export function* pageStarts(directory: Directory, key: number, { from, to }: OffsetRange): Generator<number> {
  const end = pagesUpTo(directory, key, to);
  for (let page = pagesUpTo(directory, key, from - 1); page < end; page++) yield directory[3 * page + 1]!;
}

/** The number of pages that begin at or before a posting. */
function pagesUpTo(directory: Directory, key: number, offset: number): number {
  return binarySearch(0, directory.length / 3, (page) => {
    const firstKey = directory[3 * page]!;
    return firstKey > key || (firstKey === key && directory[3 * page + 1]! > offset);
  });
}

/** Writes the bytes of another writer with their length and checksum. */
export function writeChecked(to: ByteWriter, { bytes, at }: ByteWriter): void {
  to.counted(bytes.subarray(0, at));
  writeUint32(to, crc32c(bytes, 0, at));
}

/** @throws a `ValueError` `Damaged` */
export function readChecked(from: ByteReader): ByteReader {
  const bytes = from.counted();
  if (from.uint32() !== crc32c(bytes)) throw new ValueError('Damaged', 'has a wrong checksum');
  return new ByteReader(bytes);
}
