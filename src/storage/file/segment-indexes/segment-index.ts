import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import { offsetsIn } from '../../../log/history/archive.js';
import type { KeySearch } from '../../../log/stored/indexed-log.js';
import { entryRange, type EntryRange } from '../../postings.js';
import { spanOf, type EntrySpan } from '../segments/entry-positions.js';
import { IndexBuilder, type IndexParts } from './index-builder.js';
import { encodeIndex, IndexFile, type IndexContent } from './index-file.js';
import { KEYS_VERSION, matchingHead, type StoredHead } from './index-head.js';

/** Before it indexes this many bytes itself, a reader looks whether the writer has saved a newer file. */
const UNINDEXED_BYTES_MAX = 2 ** 18;

type Saved = Pick<IndexContent, 'positions' | 'postings'>;
const NOTHING_SAVED: Saved = { positions: new Float64Array(0), postings: new Uint32Array(0) };

export interface SegmentIndexParts extends IndexParts {
  /** The name of the index file. */
  readonly name: string;
  /** The newest erasure of the log. */
  readonly erasure: () => number;
  /** Called when the file turns out to be damaged. */
  readonly onDamage: () => void;
}

/** The index of a segment: a file for its first entries, and the others in memory. Either part can be empty. */
export class SegmentIndex {
  readonly #parts: SegmentIndexParts;
  #file: IndexFile | undefined;
  #builder: IndexBuilder;
  /** The head of the last index file that could not be read, so that it is not loaded again. */
  #damaged: StoredHead | undefined;

  constructor(parts: SegmentIndexParts) {
    this.#parts = parts;
    this.#builder = new IndexBuilder(parts, undefined);
    this.#load();
  }

  get name(): string {
    return this.#parts.name;
  }

  /** Undefined if there is no usable file. */
  get head(): StoredHead | undefined {
    return this.#file?.head;
  }

  /** True if the file lacks the keys of tables. */
  get isOutdated(): boolean {
    return this.#file !== undefined && this.#file.head.keysVersion < KEYS_VERSION;
  }

  /** The size of the entries that are not in the file, and of those that are not in memory either. */
  get unsavedBytes(): number {
    const { size, header } = this.#parts.segment;
    return size - (this.head?.extent.size ?? header.size);
  }

  get unindexedBytes(): number {
    return this.#parts.segment.size - this.#builder.end.size;
  }

  get cachedBytes(): number {
    const { postings, positions } = this.#builder;
    return this.fileCacheBytes + postings.bytes + Float64Array.BYTES_PER_ELEMENT * positions.length;
  }

  get fileCacheBytes(): number {
    return this.#file?.cachedBytes ?? 0;
  }

  dropFileCache(): void {
    this.#file?.dropCache();
  }

  /** Frees the memory. What is not in the file will be indexed again. */
  dropCache(): void {
    this.dropFileCache();
    this.#use(this.#file);
  }

  /** The smallest known range with these entries; undefined if the first one is not indexed. */
  spanOf(first: number, last: number): EntrySpan | undefined {
    const extent = this.head?.extent;
    const { positions, end } = this.#builder;
    if (first > end.last.offset) return undefined;
    if (extent === undefined || first > extent.last.offset) return spanOf(positions, first, last, end.size);
    try {
      return spanOf(this.#file!.positions, first, last, extent.size);
    } catch {
      return this.#dropFile();
    }
  }

  /** The offsets of entries with these keys, in any order. Includes at least the first `limit` matches. */
  *find(keys: readonly number[], search: KeySearch, pacer: Pacer): Steps<number[]> {
    const { base } = this.#parts.segment;
    const range = entryRange(search, base);
    // The writer may have replaced the index file.
    if (search.isForTables === true && this.isOutdated) this.#load();
    let entries: number[] | undefined;
    while (entries === undefined) {
      yield* this.indexUpTo(search.to, pacer);
      entries = search.isForTables === true && this.isOutdated ? this.#allInFile(range) : this.#findInFile(keys, range);
    }
    // Add the newer, unsaved entries unless the limit is certainly reached: `entries` may list an entry once per key.
    if (entries.length < range.limit * keys.length)
      for (const key of keys) entries = entries.concat(this.#builder.postings.find(key, range));
    return entries.map((entry) => base + entry);
  }

  *indexUpTo(offset: number, pacer: Pacer): Steps<void> {
    const last = Math.min(offset, this.#parts.segment.last.offset);
    if (this.#builder.end.last.offset < last && this.unindexedBytes > UNINDEXED_BYTES_MAX) this.#load();
    // While this pauses, another call can replace the builder.
    while (this.#builder.end.last.offset < last) yield* this.#builder.indexUpTo(last, pacer);
  }

  /** Encodes the saved and the new entries as one index file. Undefined if nothing is new or the file is damaged. */
  *encode(pacer: Pacer): Steps<readonly Uint8Array[] | undefined> {
    const file = this.#file;
    const builder = this.#builder;
    let saved = NOTHING_SAVED;
    try {
      if (file !== undefined) saved = yield* file.content(pacer);
    } catch {
      return file === this.#file ? this.#dropFile() : undefined;
    }
    return yield* this.#encode(saved, builder, file?.head.keysVersion ?? KEYS_VERSION, pacer);
  }

  /** Encodes a new index file from the whole segment. The current file stays in use meanwhile. */
  *rebuild(pacer: Pacer): Steps<readonly Uint8Array[] | undefined> {
    const builder = new IndexBuilder(this.#parts, undefined);
    yield* builder.indexUpTo(this.#parts.segment.last.offset, pacer);
    return yield* this.#encode(NOTHING_SAVED, builder, KEYS_VERSION, pacer);
  }

  *#encode(
    saved: Saved,
    builder: IndexBuilder,
    version: number,
    pacer: Pacer,
  ): Steps<readonly Uint8Array[] | undefined> {
    const { segment, source, erasure } = this.#parts;
    // Completes the block that is being indexed.
    yield* builder.indexUpTo(0, pacer);
    if (builder.positions.length === 0) return undefined;
    const { size, last, tail } = builder.end;
    const extent = { size, last, blocks: segment.blocksUpTo(last.offset) };
    const positions = Float64Array.from([...saved.positions, ...builder.positions]);
    const postings = builder.postings.after(saved.postings);
    const keysVersion = Math.min(version, KEYS_VERSION);
    const content = { erasure: erasure(), source: source.id, extent, tail, positions, postings, keysVersion };
    return yield* encodeIndex(content, pacer);
  }

  /** Call when the file was written. */
  onSaved(): void {
    this.#damaged = undefined;
    this.#load();
  }

  /** Uses the file, if it differs from the one in use. */
  #load(): void {
    const { files, name, segment, source, erasure } = this.#parts;
    files.forget(name);
    const head = matchingHead(files, name, segment.name, erasure());
    if (head?.source !== source.id || isSame(head, this.head) || isSame(head, this.#damaged)) return;
    this.#use(new IndexFile(files, name, head));
  }

  #use(file: IndexFile | undefined): void {
    const head = file?.head;
    this.#file = file;
    this.#builder = new IndexBuilder(this.#parts, head && { ...head.extent, tail: head.tail });
  }

  /** Returns undefined if the file cannot be read: it is no longer used then. */
  #findInFile(keys: readonly number[], range: EntryRange): number[] | undefined {
    try {
      return keys.reduce<number[]>((found, key) => found.concat(this.#file?.find(key, range) ?? []), []);
    } catch {
      return this.#dropFile();
    }
  }

  #allInFile({ from, to, limit }: EntryRange): number[] {
    const last = this.head!.extent.last.offset - this.#parts.segment.base;
    return [...offsetsIn({ from, to: Math.min(to, last, from + limit - 1) })];
  }

  /** Drops an unreadable index file. Loads its replacement if the writer saved one, or else calls `onDamage`. */
  #dropFile(): undefined {
    this.#damaged = this.head;
    this.#use(undefined);
    this.#load();
    if (this.#file === undefined) this.#parts.onDamage();
  }
}

function isSame(head: StoredHead, other: StoredHead | undefined): boolean {
  return (
    head.extent.size === other?.extent.size &&
    head.directoryCrc === other.directoryCrc &&
    head.keysVersion === other.keysVersion
  );
}
