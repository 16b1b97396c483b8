import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { binarySearch } from '../../../platform/collections/binary-search.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import { pairsUpTo } from '../segments/entry-positions.js';
import { encodeHead, encodeTrailer, PAGE_PAIRS, PAIR_BYTES, POSITION_BYTES, type StoredHead } from './index-head.js';
import type { OpenFiles } from './open-files.js';
import { sortByKey, type EntryRange } from '../../postings.js';

const PAGE_BYTES = PAGE_PAIRS * PAIR_BYTES;
/** The most pages per read. */
const PAGES_PER_READ = 2 ** 9;

/** A reusable read buffer of two pages, which is enough for most lookups. */
const SCRATCH = new Uint8Array(2 * PAGE_BYTES);

/** The saved index of a segment. Its methods throw a `ValueError` `Damaged`, or the errors of the disk. */
export class IndexFile {
  readonly head: StoredHead;
  readonly #files: OpenFiles;
  readonly #name: string;
  readonly #pages: number;
  readonly #directoryAt: number;
  #positions: Float64Array | undefined;
  #directory: Uint32Array | undefined;
  /** Caches the first entry number of each page, plus 1. A 0 means that it has not been read yet. */
  #firstEntries: Uint32Array | undefined;

  constructor(files: OpenFiles, name: string, head: StoredHead) {
    this.head = head;
    this.#files = files;
    this.#name = name;
    this.#pages = Math.ceil(head.postings / PAGE_PAIRS);
    this.#directoryAt = head.bytes + head.positions * POSITION_BYTES;
  }

  /** The size of what is in memory. */
  get cachedBytes(): number {
    return (
      (this.#positions?.byteLength ?? 0) + (this.#directory?.byteLength ?? 0) + (this.#firstEntries?.byteLength ?? 0)
    );
  }

  dropCache(): void {
    this.#positions = this.#directory = this.#firstEntries = undefined;
  }

  get positions(): Float64Array {
    const { bytes, positionsCrc } = this.head;
    this.#positions ??= new Float64Array(this.#section(bytes, this.#directoryAt, positionsCrc));
    return this.#positions;
  }

  /** The first entries in a range that have a key. */
  find(key: number, { from, to, limit }: EntryRange): number[] {
    const found: number[] = [];
    const end = pairsUpTo(this.#loadDirectory(), key);
    // Each read is twice as long as the one before, so that little is read beyond the range or the limit.
    let count = SCRATCH.length / PAGE_BYTES;
    for (let page = this.#firstPage(key, from, end); page < end; count = Math.min(PAGES_PER_READ, 2 * count)) {
      const pairs = this.#readPages(page, Math.min(end, page + count));
      page += count;
      for (let i = 2 * pairsUpTo(pairs, key - 1); pairs[i] === key; i += 2) {
        const entry = pairs[i + 1]!;
        if (entry > to || found.length >= limit) return found;
        if (entry >= from && entry !== found.at(-1)) found.push(entry);
      }
    }
    return found;
  }

  /**
   * The first page that can list `key` with an entry number of at least `entry`.
   *
   * @param end the page after those of the key
   */
  #firstPage(key: number, entry: number, end: number): number {
    const start = pairsUpTo(this.#loadDirectory(), key - 1);
    const next = entry === 0 ? start : binarySearch(start, end, (page) => this.#firstEntryOf(page) >= entry);
    // The wanted pairs may begin at the end of the preceding page.
    return Math.max(0, next - 1);
  }

  #firstEntryOf(page: number): number {
    this.#firstEntries ??= new Uint32Array(this.#pages);
    this.#firstEntries[page] ||= this.#readPages(page, page + 1)[1]! + 1;
    return this.#firstEntries[page] - 1;
  }

  /** Reads and verifies the whole index file. */
  *content(pacer: Pacer): Steps<Pick<IndexContent, 'positions' | 'postings'>> {
    const { positions } = this;
    const all = new Uint32Array(2 * this.head.postings);
    for (let page = 0; page < this.#pages; page += PAGES_PER_READ) {
      all.set(this.#readPages(page, Math.min(this.#pages, page + PAGES_PER_READ)), 2 * PAGE_PAIRS * page);
      if (pacer.isDue()) yield pacer.pause();
    }
    return { positions, postings: all };
  }

  #loadDirectory(): Uint32Array {
    const from = this.#directoryAt;
    this.#directory ??= new Uint32Array(this.#section(from, from + this.#pages * PAIR_BYTES, this.head.directoryCrc));
    return this.#directory;
  }

  #section(from: number, to: number, crc: number): ArrayBufferLike {
    const bytes = this.#files.readInto(this.#name, from, new Uint8Array(to - from));
    if (bytes.length < to - from || crc32c(bytes) !== crc) throw checksumError(from);
    return bytes.buffer;
  }

  /** The pairs of the pages from `first` to before `end`. They are valid until the next call. */
  #readPages(first: number, end: number): Uint32Array {
    const directory = this.#loadDirectory();
    const from = this.#directoryAt + this.#pages * PAIR_BYTES + first * PAGE_BYTES;
    const length = (Math.min(end * PAGE_PAIRS, this.head.postings) - first * PAGE_PAIRS) * PAIR_BYTES;
    const bytes = length <= SCRATCH.length ? SCRATCH.subarray(0, length) : new Uint8Array(length);
    if (length > 0 && this.#files.readInto(this.#name, from, bytes).length < length) throw checksumError(from);
    for (let page = first, at = 0; page < end; page++, at += PAGE_BYTES)
      if (crc32c(bytes, at, Math.min(length, at + PAGE_BYTES)) !== directory[2 * page + 1])
        throw checksumError(from + at);
    return new Uint32Array(bytes.buffer, 0, length / 4);
  }
}

function checksumError(byte: number): ValueError {
  return new ValueError('Damaged', `has a wrong checksum for the bytes from ${byte} on`);
}

export interface IndexContent extends Pick<StoredHead, 'erasure' | 'source' | 'extent' | 'tail' | 'keysVersion'> {
  readonly positions: Float64Array;
  /** Pairs of a key and an entry. The entries of each key are ascending. */
  readonly postings: Uint32Array;
}

/** Encodes an index file, as a list of chunks. */
export function* encodeIndex(content: IndexContent, pacer: Pacer): Steps<readonly Uint8Array[]> {
  const pairs = yield* sortByKey(content.postings, pacer);
  const positions = bytesOf(content.positions);
  const pages = bytesOf(pairs);
  const directory = new Uint32Array(2 * Math.ceil(pages.length / PAGE_BYTES));
  for (let i = 0, at = 0; at < pages.length; i += 2, at += PAGE_BYTES) {
    directory[i] = pairs[at / 4]!;
    directory[i + 1] = crc32c(pages, at, Math.min(pages.length, at + PAGE_BYTES));
    if (pacer.isDue()) yield pacer.pause();
  }
  const head = encodeHead({
    ...content,
    positions: content.positions.length / 2,
    positionsCrc: crc32c(positions),
    postings: pairs.length / 2,
    directoryCrc: crc32c(bytesOf(directory)),
  });
  return [head, positions, bytesOf(directory), pages, encodeTrailer(content.keysVersion)];
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array | Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
