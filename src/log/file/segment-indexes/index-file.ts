import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import { pairsUpTo } from '../segments/entry-positions.js';
import { encodeHead, type IndexHead, type StoredHead } from './index-head.js';
import type { OpenFiles } from './open-files.js';
import { sortByKey } from '../../postings.js';

/** Pairs of a key and an entry per page. A lookup reads and verifies whole pages. */
const PAGE_PAIRS = 64;
/** The size of such a pair, and of a pair of the directory: the first key of a page, and its checksum. */
const PAIR_BYTES = 8;
const PAGE_BYTES = PAGE_PAIRS * PAIR_BYTES;
/** The size of a pair of an offset and a position. */
const POSITION_BYTES = 16;
/** Pages per read when all are read. */
const PAGES_PER_READ = 2 ** 9;

/** Most lookups read one page or two. */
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

  constructor(files: OpenFiles, name: string, head: StoredHead) {
    this.head = head;
    this.#files = files;
    this.#name = name;
    this.#pages = Math.ceil(head.postings / PAGE_PAIRS);
    this.#directoryAt = head.bytes + head.positions * POSITION_BYTES;
  }

  /** The size of what is in memory. */
  get cachedBytes(): number {
    return (this.#positions?.byteLength ?? 0) + (this.#directory?.byteLength ?? 0);
  }

  dropCache(): void {
    this.#positions = this.#directory = undefined;
  }

  get positions(): Float64Array {
    const { bytes, positionsCrc } = this.head;
    this.#positions ??= new Float64Array(this.#section(bytes, this.#directoryAt, positionsCrc));
    return this.#positions;
  }

  /** Passes the entries with a key to `found`. */
  find(key: number, found: (entry: number) => void): void {
    const directory = this.#loadDirectory();
    // The page before the first one that begins with the key can end with it.
    const pairs = this.#readPages(Math.max(0, pairsUpTo(directory, key - 1) - 1), pairsUpTo(directory, key));
    for (let i = 2 * pairsUpTo(pairs, key - 1); pairs[i] === key; i += 2) found(pairs[i + 1]!);
  }

  /** Reads and verifies all of it. */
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

export interface IndexContent extends Pick<IndexHead, 'erasure' | 'source' | 'extent' | 'tail'> {
  readonly positions: Float64Array;
  /** Pairs of a key and an entry. The entries of each key are ascending. */
  readonly postings: Uint32Array;
}

/** The parts of an index file. */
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
  return [head, positions, bytesOf(directory), pages];
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array | Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
