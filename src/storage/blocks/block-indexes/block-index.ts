/**
 * One index of a shared log: runs for the blocks from the oldest one on, and a builder for the blocks after them.
 *
 * - The index describes one version of the log. After an erasure, a restore or a new lineage, it is discarded.
 * - Any process may store or remove any run at any time. What is missing is built again from the blocks.
 * - A lookup uses runs without a gap between them, or it fails: it never returns too few entries.
 */
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { platform } from '../../../platform/platform.js';
import { runSteps, settled, type Steps } from '../../../platform/async/steps.js';
import type { OffsetRange, SearchRange } from '../../../log/history/archive.js';
import type { KeySource } from '../../../log/stored/indexed-log.js';
import type { IndexedBlocks } from './indexed-blocks.js';
import { mergeRuns, runsToMerge } from './merge-runs.js';
import { pageStarts, pagesWith, type EntryLocation } from './pages.js';
import { RunBuilder, runNumberOf } from './run-builder.js';
import type { RunStore } from './run-store.js';
import { coverFrom, lastBlockOf, postingsOf, UnreadableRuns, type Run, type RunExtent } from './run.js';

/** Ranges of pages that a lookup asks for at once. */
const RANGES_AT_ONCE = 256;

export interface BlockIndexParts {
  readonly log: IndexedBlocks;
  readonly stored: RunStore;
  readonly source: KeySource;
  /** The index of tables. It gets a run for each run built here, so that the blocks are decoded only once. */
  readonly tables?: BlockIndex | undefined;
  /** Throws if the log's content has been replaced, or the log is closed. */
  readonly check: () => void;
}

export class BlockIndex {
  readonly stored: RunStore;
  readonly #parts: BlockIndexParts;
  readonly #runs = new Map<string, Run>();
  /** The names of stored runs that could not be read. */
  readonly #unreadable = new Set<string>();
  #builder: RunBuilder | undefined;
  #extending: Promise<void> | undefined;
  /** Whether the database may have runs that are no longer needed. */
  #hasObsolete = true;

  constructor(parts: BlockIndexParts) {
    this.#parts = parts;
    this.stored = parts.stored;
  }

  /** The block ranges that are indexed, oldest first. */
  get extents(): readonly RunExtent[] {
    const { runs, builder } = this.#cover();
    return builder === undefined ? runs : [...runs, builder.extent];
  }

  /** The offset up to which all entries are indexed. */
  get head(): number {
    return this.extents.at(-1)?.to ?? this.#parts.log.floor - 1;
  }

  /** The offset up to which all entries are in runs. */
  get headOfRuns(): number {
    return this.#cover().runs.at(-1)?.to ?? 0;
  }

  get memoryBytes(): number {
    let bytes = this.#builder?.bytes ?? 0;
    for (const { directory, pages } of this.#runs.values())
      bytes += Float64Array.BYTES_PER_ELEMENT * directory.length + (pages instanceof Uint8Array ? pages.length : 0);
    return bytes;
  }

  get hasUnsavedRuns(): boolean {
    return [...this.#runs.values()].some(({ pages }) => pages instanceof Uint8Array);
  }

  /** Advances `head` by loading other processes' runs, or by indexing one more run. Concurrent calls share the work. */
  extend(): Promise<void> {
    this.#extending ??= this.#extend().finally(() => (this.#extending = undefined));
    return this.#extending;
  }

  /** Advances `head` by loading the runs that other processes have stored. */
  async addStoredRuns(): Promise<void> {
    const { log, check } = this.#parts;
    const stored = this.#cover().builder?.number === runNumberOf(log.newest!) ? [] : await this.#newStoredRuns();
    await log.checkKept(log.newest!);
    check();
    for (const run of stored) this.#add(run);
  }

  /**
   * The offset by which `count` pages in `range` have started with one of `keys`, or undefined if there are fewer such
   * pages. Uses only the page directories in memory.
   */
  offsetOfPage(keys: readonly number[], range: OffsetRange, count: number): number | undefined {
    const offsets = new Set<number>();
    for (const { directory } of this.#cover().runs) {
      for (const key of keys) {
        for (const offset of pageStarts(directory, key, range))
          if (offsets.add(offset).size >= count) return [...offsets].reduce((a, b) => Math.max(a, b));
      }
    }
    return undefined;
  }

  /**
   * Passes the entries between two offsets that have one of the keys to `found`, in any order, and some twice.
   *
   * @param search ends at or before `head`
   * @throws `UnreadableRuns`; a later call does not use those runs
   */
  *find(
    keys: readonly number[],
    search: SearchRange,
    pacer: Pacer,
    found: (entry: EntryLocation) => void,
  ): Steps<void> {
    // The page directories give an upper bound for the offset of the last match, so one request is enough.
    const last = search.limit === undefined ? undefined : this.offsetOfPage(keys, search, search.limit);
    const range = { ...search, to: last ?? search.to };
    const { runs, builder } = this.#cover();
    const add = (entry: EntryLocation): void => {
      if (entry.offset >= range.from && entry.offset <= range.to) found(entry);
    };
    for (const key of keys) builder?.find(key, range).forEach(add);
    const wanted = runs
      .filter(({ from, to }) => from <= range.to && to >= range.from)
      .flatMap((run) => keys.map((key) => ({ run, key, ...pagesWith(run.directory, key, range) })));
    try {
      for (let next = 0; next < wanted.length; next += RANGES_AT_ONCE) {
        const some = wanted.slice(next, next + RANGES_AT_ONCE);
        const pages = yield* settled(this.stored.read(some));
        for (const [i, { run, key }] of some.entries()) {
          for (const posting of postingsOf(run, pages[i]!)) {
            if (posting.key > key) break;
            if (posting.key === key) add(posting);
            if (pacer.isDue()) yield pacer.pause();
          }
        }
      }
    } catch (error) {
      this.#forgetUnreadable(error);
      throw error;
    }
  }

  /** Stores the runs that are only in memory, merges runs, and removes those that are no longer needed. */
  async save(): Promise<void> {
    const { log, check } = this.#parts;
    await this.#merge();
    const { runs } = this.#cover();
    const last = runs.at(-1)?.last ?? log.firstIndex - 1;
    for (const run of runs) {
      check();
      await this.stored.save(run);
      this.#unreadable.delete(run.name);
    }
    check();
    if (!this.#hasObsolete) return;
    this.#hasObsolete = false;
    await this.stored.keepOnly(runs, last);
  }

  async #merge(): Promise<void> {
    try {
      for (;;) {
        const runs = runsToMerge(this.#cover().runs, this.stored.postingsMax);
        if (runs === undefined) return;
        const pages: Uint8Array[] = [];
        for (const run of runs)
          pages.push(...(await this.stored.read([{ run, start: 0, end: run.directory.at(-1) ?? 0 }])));
        this.#add(await runSteps(mergeRuns(runs, pages, new TimeSlice(platform, { check: this.#parts.check }))));
      }
    } catch (error) {
      this.#forgetUnreadable(error);
      throw error;
    }
  }

  async #extend(): Promise<void> {
    const { log, source, check } = this.#parts;
    const { head } = this;
    await this.addStoredRuns();
    if (this.head > head) return;
    const pacer = new TimeSlice(platform, { check });
    let { builder } = this.#cover();
    for await (const [block, bytes] of log.readWithBytes((this.extents.at(-1)?.last ?? log.firstIndex - 1) + 1)) {
      check();
      builder ??= new RunBuilder(source, block);
      // Also limit the postings, since older memoir versions do not record the byte counts that end a run.
      if (builder.number !== runNumberOf(block) || builder.postings > this.stored.postingsMax)
        return await this.#finish(builder, pacer);
      // Unset the builder while adding the block, so that no lookup sees half a block, even after a failure.
      this.#builder = undefined;
      await runSteps(builder.add(block, bytes, await log.entries(block), pacer));
      this.#builder = builder;
    }
  }

  async #finish(builder: RunBuilder, pacer: Pacer): Promise<void> {
    const { tables } = this.#parts;
    if (tables !== undefined) tables.#add(await runSteps(builder.finishTables(pacer)));
    this.#add(await runSteps(builder.finish(pacer)));
  }

  async #newStoredRuns(): Promise<readonly Run[]> {
    const runs: Run[] = [];
    for (const name of await this.stored.list()) {
      const isKnown = this.#unreadable.has(name) || this.#runs.has(name);
      if (isKnown || lastBlockOf(name) < this.#parts.log.firstIndex) continue;
      const run = await this.stored.open(name);
      if (run !== undefined) runs.push(run);
    }
    return runs;
  }

  #add(run: Run): void {
    this.#runs.set(run.name, run);
  }

  /** Returns the consecutive runs that cover the log, and the builder if it follows them. Drops superseded runs. */
  #cover(): { readonly runs: readonly Run[]; readonly builder: RunBuilder | undefined } {
    const { firstIndex } = this.#parts.log;
    const runs = coverFrom(firstIndex, this.#runs.values());
    const next = (runs.at(-1)?.last ?? firstIndex - 1) + 1;
    const used = new Set(runs);
    for (const run of this.#runs.values()) {
      if (used.has(run) || run.last >= next) continue;
      this.#runs.delete(run.name);
      this.#hasObsolete = true;
    }
    const { first = 0, last = 0 } = this.#builder?.extent ?? {};
    if (first > next || last < next) this.#builder = undefined;
    return { runs, builder: this.#builder };
  }

  #forgetUnreadable(error: unknown): void {
    if (!(error instanceof UnreadableRuns)) return;
    for (const { name } of error.runs) {
      this.#runs.delete(name);
      this.#unreadable.add(name);
    }
  }
}
