import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { platform } from '../../../platform/platform.js';
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import { runSteps } from '../../../platform/async/steps.js';
import { removeIfExists, writeAll, writeAtomically } from '../files/atomic-write.js';
import { damagedError, refusedError } from '../files/file-errors.js';
import type { Segment } from '../segments/segment.js';
import { encodeHead } from './index-head.js';
import { IndexedSegments, type IndexedSegmentsParts } from './indexed-segments.js';
import type { SegmentIndex } from './segment-index.js';

// The work of indexing depends on the size that entries had before they were packed, so these limits apply to that.

/**
 * New entries are indexed after this many bytes, or this many entries. Each step opens and reads the segment, so steps
 * should be large. But the store should still have the batches as objects, also if many folders share the memory.
 */
const INDEX_AFTER_BYTES = 2 ** 19;
const INDEX_AFTER_ENTRIES = 2 ** 11;

/**
 * The index of the newest segment is saved once its unsaved entries reach this size, and this share of the segment,
 * because each save rewrites the whole file.
 */
const SAVE_AFTER_BYTES = 2 ** 22;
const SAVE_AFTER_SHARE = 1 / 16;

/** The threshold for saving an index when the log closes, and the most bytes that are indexed then. */
const CLOSING_BYTES_MIN = 2 ** 18;
const CLOSING_BYTES_MAX = 2 ** 23;

export interface IndexWriterParts extends IndexedSegmentsParts {
  /** Syncs the log, so that a saved index never covers entries that a crash could lose. */
  readonly syncLog: () => Promise<void>;
}

/** Builds and saves the indexes of a folder in the background. */
export class IndexWriter {
  readonly segments: IndexedSegments;
  readonly #parts: IndexWriterParts;
  /** Index files are written, and segments replaced, one after the other. */
  readonly #queue = new SerialQueue();
  /** Segments that need no more work, or cannot be indexed. */
  #done = new WeakSet<Segment>();
  /** The newest segment when the work last began, and the size of the bodies that were appended since. */
  #seen: { readonly segment: Segment | undefined; appended: number } = { segment: undefined, appended: 0 };
  #hasBegun = false;
  #isDue = false;
  #isRunning = false;
  #isClosed = false;

  constructor(parts: IndexWriterParts) {
    this.#parts = parts;
    this.segments = new IndexedSegments(parts);
    this.segments.onDamage = () => {
      this.#done = new WeakSet();
      this.#start();
    };
  }

  /** Starts indexing. Call only once the store is open, so that a failed open writes no index files. */
  begin(): void {
    this.#hasBegun = true;
    this.#start();
  }

  /** Call after each append. */
  onAppend(bodies: readonly Uint8Array[]): void {
    const seen = this.#seen;
    for (const { length } of bodies) seen.appended += Math.max(length, INDEX_AFTER_BYTES / INDEX_AFTER_ENTRIES);
    if (this.#parts.list.newest !== seen.segment || seen.appended >= INDEX_AFTER_BYTES) this.#start();
  }

  /** Runs work that replaces or removes segments. Meanwhile, no index file is written. */
  async during<A>(work: () => Promise<A>): Promise<A> {
    try {
      return await this.#queue.run(work);
    } finally {
      this.#start();
    }
  }

  /** Runs an erasure as `during` does, and records it in the indexes of the segments that it leaves unchanged. */
  async erasing<A>(work: () => Promise<A>): Promise<A> {
    const { list } = this.#parts;
    return this.during(async () => {
      // The indexes are loaded first, because their files would be rejected after the erasure.
      const before = new Map(list.all.map((segment) => [segment, this.#indexesOf(segment)]));
      const result = await work();
      for (const index of list.all.flatMap((segment) => before.get(segment) ?? [])) await this.#recordErasure(index);
      return result;
    });
  }

  /** Stops indexing. @param saves true to save what a short time allows, so that the log opens faster */
  async close(saves: boolean): Promise<void> {
    this.#isClosed = true;
    await this.#queue.whenIdle();
    if (saves && this.#hasBegun) await this.#saveAtClose();
    this.segments.files.close();
  }

  #start(): void {
    const { newest } = this.#parts.list;
    this.#seen = { segment: newest, appended: 0 };
    this.#isDue = this.#hasBegun && newest !== undefined;
    if (this.#isDue && !this.#isRunning && !this.#isClosed) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await platform.idle();
    const check = (): void => {
      if (this.#isClosed) throw new Error('the log is closed');
    };
    const pacer = new TimeSlice({ elapsed: platform.elapsed, pause: platform.idle }, { check });
    while (this.#isDue) {
      this.#isDue = false;
      for (const segment of this.#unfinished()) {
        if (this.#isClosed) return;
        await this.#update(segment, pacer).catch(async (error: unknown) => {
          if (!this.#isClosed) await this.#giveUp(segment, error);
        });
      }
    }
    this.#isRunning = false;
  }

  /** The segments that may need work, newest first: their entries are the most likely to be read. */
  #unfinished(): readonly Segment[] {
    return this.#parts.list.all.filter((segment) => !this.#done.has(segment)).reverse();
  }

  #indexesOf(segment: Segment): readonly SegmentIndex[] {
    const { written, migrated } = this.segments.of(segment);
    return migrated === undefined ? [written] : [written, migrated];
  }

  async #update(segment: Segment, pacer: Pacer): Promise<void> {
    const isSealed = segment !== this.#parts.list.newest;
    const unsavedMin = isSealed
      ? 1
      : Math.max(SAVE_AFTER_BYTES / this.segments.growthOf(segment), segment.size * SAVE_AFTER_SHARE);
    const indexes = this.#indexesOf(segment);
    for (const index of indexes) {
      await runSteps(index.indexUpTo(segment.last.offset, pacer));
      if (index.unsavedBytes >= unsavedMin || index.isOutdated) await this.#save(segment, index, pacer);
    }
    if (isSealed && indexes.every(({ unsavedBytes, isOutdated }) => unsavedBytes === 0 && !isOutdated))
      this.#done.add(segment);
  }

  async #save(segment: Segment, index: SegmentIndex, pacer: Pacer, isClosing = false): Promise<void> {
    const { host, dir, list, syncLog } = this.#parts;
    const { erasure } = list;
    // Do not rebuild an outdated index while closing: reading the whole segment would take too long.
    const chunks = await runSteps(index.isOutdated && !isClosing ? index.rebuild(pacer) : index.encode(pacer));
    await this.#queue.run(async () => {
      const isOvertaken = erasure !== list.erasure || !list.all.includes(segment) || this.#isClosed !== isClosing;
      if (chunks === undefined || isOvertaken) return;
      if (segment === list.newest) await syncLog();
      await writeAtomically(host.disk, dir, index.name, chunks).catch((cause: unknown) => {
        throw refusedError(`cannot write ${dir}/${index.name}, so reading old batches is slower`, cause);
      });
      index.onSaved();
    });
  }

  async #saveAtClose(): Promise<void> {
    const pacer = new TimeSlice(platform);
    let left = CLOSING_BYTES_MAX;
    for (const segment of this.#unfinished()) {
      const growth = this.segments.growthOf(segment);
      const unsavedMin = segment === this.#parts.list.newest ? CLOSING_BYTES_MIN / growth : 1;
      try {
        for (const index of this.#indexesOf(segment)) {
          if (left <= 0 || index.unsavedBytes < unsavedMin) continue;
          const { unindexedBytes } = index;
          const last = segment.offsetAt(segment.size - unindexedBytes + left / growth);
          await runSteps(index.indexUpTo(last, pacer));
          left -= unindexedBytes * growth;
          await this.#save(segment, index, pacer, true);
        }
      } catch (error) {
        return await this.#giveUp(segment, error);
      }
    }
  }

  /** Leaves a segment for readers to index. Reports the error, unless the segment was removed or replaced. */
  async #giveUp(segment: Segment, error: unknown): Promise<void> {
    const { dir, list, indexer } = this.#parts;
    this.#done.add(segment);
    await this.#queue.whenIdle();
    if (list.all.includes(segment)) indexer.onError(damagedError(error, `${dir}/${segment.name}`, segment.base));
  }

  /** Writes the newest erasure into an index file's head. On failure, the index is rebuilt at the next open. */
  async #recordErasure({ name, head }: SegmentIndex): Promise<void> {
    const { host, dir, list } = this.#parts;
    if (head === undefined) return;
    try {
      const file = await host.disk.open(`${dir}/${name}`, 'change');
      try {
        await writeAll(file, encodeHead({ ...head, erasure: list.erasure }), 0);
      } finally {
        await file.close();
      }
    } catch {
      await removeIfExists(host.disk, `${dir}/${name}`).catch(() => undefined);
    }
  }
}
