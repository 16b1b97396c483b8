import type { BatchReader, Discontinuity } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import { heap, HEAP_SHARE } from '../../platform/runtime/heap.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { PinnedState } from '../../engine/views/view.js';
import type { Engine } from '../../engine/tables/engine.js';
import { applyBatch, revertBatch } from '../../engine/tables/apply-batch.js';
import { approximateBytes } from '../encoding/stored-batches.js';
import { checkReplayed } from '../../projections/past/refusals.js';

/** While states are skipped, their row versions are dropped after this many batches. */
const BATCHES_PER_TRIM = 1024;

/** The most bytes of batches whose row versions a range keeps. A store caches two ranges. */
const bytesMax = (): number => (HEAP_SHARE * heap.limit) / 2;

/**
 * The states between two offsets, in an engine of their own. The range starts with one state and is extended in one
 * direction: forwards by applying batches, or backwards by undoing them. Each step is a new version of the engine, so
 * in a backward range a later version is an earlier offset.
 *
 * The log must have the batches that a range is extended by. A range that is read must contain no discontinuity.
 */
export class ReplayedRange {
  readonly engine: Engine;
  /** The indexes of the store's engine to which those of this engine correspond. */
  readonly indexes: readonly TableIndex[];
  /** What the replay to this range has crossed. These tables are wrong in all its states. */
  obstacles: readonly Discontinuity[] = [];
  #start: number;
  readonly #isForward: boolean;
  /** The engine version of each state, by its distance from `#start`. */
  #versions: number[];
  /** The size of the batches between the states of the range. */
  #bytes = 0;

  /**
   * @param engine has the state at `start`
   * @param target an offset that the range is extended to later, which decides the direction
   */
  constructor(engine: Engine, indexes: readonly TableIndex[], start: number, target: number) {
    this.engine = engine;
    this.indexes = indexes;
    this.#start = start;
    this.#isForward = target >= start;
    this.#versions = [engine.version];
  }

  /** The size of the row versions kept for all states but the last, in bytes. */
  get versionBytes(): number {
    return this.#bytes;
  }

  get oldest(): number {
    return this.#isForward ? this.#start : this.#end;
  }

  get newest(): number {
    return this.#isForward ? this.#end : this.#start;
  }

  has(offset: number): boolean {
    return offset >= this.oldest && offset <= this.newest;
  }

  /** True if the range, extended to `offset`, has at most `batchesMax` batches and probably fits in `bytesMax`. */
  canReach(offset: number, batchesMax: number): boolean {
    const length = this.#isForward ? offset - this.#start : this.#start - offset;
    const meanBytes = this.#bytes / Math.max(1, this.#versions.length - 1);
    return length >= 0 && length <= batchesMax && length * meanBytes <= bytesMax();
  }

  versionOf(offset: number): number {
    return this.#versions[Math.abs(offset - this.#start)]!;
  }

  /** A state of this range. Nothing needs to be released. */
  stateAt(offset: number): PinnedState {
    const checkTable = (table: string): void => checkReplayed(this.obstacles, table, offset);
    return { version: this.versionOf(offset), offset, tables: this.engine.tables, checkTable, release: () => {} };
  }

  /** Extends the range to `offset`. If a batch fails, the range keeps the states before that batch. */
  *extendTo(offset: number, batches: BatchReader): Steps<void> {
    while (!this.has(offset)) this.#step(yield* batches.at(this.#nextBatch));
  }

  /** Extends a range that nobody reads yet, and keeps at most `length` states before the one at the offset. */
  *skipTo(offset: number, length: number, batches: BatchReader): Steps<void> {
    while (!this.has(offset)) {
      const left = Math.abs(offset - this.#end);
      const isSkipped = left === length || (left > length && this.#versions.length > BATCHES_PER_TRIM);
      if (isSkipped || this.#bytes > bytesMax() / 2) this.keepOnlyEnd();
      this.#step(yield* batches.at(this.#nextBatch));
    }
  }

  /** Drops all states but the last, of a range that nobody reads yet. */
  keepOnlyEnd(): void {
    this.engine.trim(this.engine.version, Infinity);
    this.#start = this.#end;
    this.#versions = [this.engine.version];
    this.#bytes = 0;
  }

  get #end(): number {
    const steps = this.#versions.length - 1;
    return this.#isForward ? this.#start + steps : this.#start - steps;
  }

  get #nextBatch(): number {
    return this.#isForward ? this.#end + 1 : this.#end;
  }

  #step(batch: AnyBatch): void {
    const { engine } = this;
    try {
      if (this.#isForward) applyBatch(engine, batch);
      else revertBatch(engine, batch);
    } catch (error) {
      engine.rollback(0);
      engine.endTransaction();
      throw error;
    }
    this.#versions.push(engine.version);
    this.#bytes += approximateBytes(batch);
  }
}
