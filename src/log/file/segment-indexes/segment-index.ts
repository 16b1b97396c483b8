import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { Steps } from '../../../platform/async/steps.js';
import { spanOf, type EntrySpan } from '../segments/entry-positions.js';
import { IndexBuilder, type IndexParts } from './index-builder.js';
import { encodeIndex, IndexFile, type IndexContent } from './index-file.js';
import { matchingHead, type StoredHead } from './index-head.js';

/** Before it indexes this many bytes itself, a reader looks whether the writer has saved a newer file. */
const UNINDEXED_BYTES_MAX = 2 ** 18;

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
  /** The head of the file that could not be read last. */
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

  /** The size of the entries that are not in the file, and of those that are not in memory either. */
  get unsavedBytes(): number {
    const { size, header } = this.#parts.segment;
    return size - (this.head?.extent.size ?? header.size);
  }

  get unindexedBytes(): number {
    return this.#parts.segment.size - this.#builder.end.size;
  }

  get cachedBytes(): number {
    return (this.#file?.cachedBytes ?? 0) + this.#builder.postings.bytes;
  }

  /** Frees the memory. What is not in the file will be indexed again. */
  dropCache(): void {
    this.#file?.dropCache();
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

  /** Passes the offsets of the entries with these keys to `found`, at least of those up to `last`, in any order. */
  *find(keys: readonly number[], last: number, pacer: Pacer, found: (offset: number) => void): Steps<void> {
    const { base } = this.#parts.segment;
    const add = (entry: number): void => found(base + entry);
    do yield* this.indexUpTo(last, pacer);
    while (!this.#findInFile(keys, add));
    for (const key of keys) this.#builder.postings.find(key, add);
  }

  *indexUpTo(offset: number, pacer: Pacer): Steps<void> {
    const last = Math.min(offset, this.#parts.segment.last.offset);
    if (this.#builder.end.last.offset < last && this.unindexedBytes > UNINDEXED_BYTES_MAX) this.#load();
    // While this pauses, another call can replace the builder.
    while (this.#builder.end.last.offset < last) yield* this.#builder.indexUpTo(last, pacer);
  }

  /** The parts of a file with all that is indexed; undefined if there is nothing new, or the old file is damaged. */
  *encode(pacer: Pacer): Steps<readonly Uint8Array[] | undefined> {
    const { segment, source, erasure } = this.#parts;
    const file = this.#file;
    const builder = this.#builder;
    let saved: Pick<IndexContent, 'positions' | 'postings'> = {
      positions: new Float64Array(0),
      postings: new Uint32Array(0),
    };
    try {
      if (file !== undefined) saved = yield* file.content(pacer);
    } catch {
      return file === this.#file ? this.#dropFile() : undefined;
    }
    // Completes the block that is being indexed.
    yield* builder.indexUpTo(0, pacer);
    if (builder.positions.length === 0) return undefined;
    const { size, last, tail } = builder.end;
    const extent = { size, last, blocks: segment.blocksUpTo(last.offset) };
    const positions = Float64Array.from([...saved.positions, ...builder.positions]);
    const postings = builder.postings.after(saved.postings);
    return yield* encodeIndex({ erasure: erasure(), source: source.id, extent, tail, positions, postings }, pacer);
  }

  /** Call when the file was written. */
  onSaved(): void {
    this.#damaged = undefined;
    this.#load();
  }

  /** Uses the file, if it has another extent than the one in use. */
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

  /** Returns false if the file cannot be read: it is no longer used then. */
  #findInFile(keys: readonly number[], found: (entry: number) => void): boolean {
    try {
      for (const key of keys) this.#file?.find(key, found);
      return true;
    } catch {
      this.#dropFile();
      return false;
    }
  }

  /** The file is damaged, or the writer has replaced it. */
  #dropFile(): undefined {
    this.#damaged = this.head;
    this.#use(undefined);
    this.#load();
    if (this.#file === undefined) this.#parts.onDamage();
  }
}

function isSame(head: StoredHead, other: StoredHead | undefined): boolean {
  return head.extent.size === other?.extent.size && head.directoryCrc === other.directoryCrc;
}
