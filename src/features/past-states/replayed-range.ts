import type { BatchReader } from '../../log/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import type { TableIndex } from '../../projections/indexes/table-index.js';
import type { PinnedState } from '../../projections/views/view.js';
import type { Engine } from '../../projections/tables/engine.js';
import { applyBatch, revertBatch } from '../../projections/tables/apply-batch.js';

/** While states are skipped, their row versions are dropped after this many batches. */
const BATCHES_PER_TRIM = 1024;

/**
 * The states between two offsets, in an engine of their own. The range starts with one state and is extended in one
 * direction: forwards by applying batches, or backwards by undoing them. Each step is a new version of the engine, so
 * in a backward range a later version is an earlier offset.
 *
 * The log must have the batches that a range is extended by.
 */
export class ReplayedRange {
  readonly engine: Engine;
  /** The indexes of the store's engine to which those of this engine correspond. */
  readonly indexes: readonly TableIndex[];
  #start: number;
  readonly #isForward: boolean;
  /** The engine version of each state, by its distance from `#start`. */
  readonly #versions: number[];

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

  get oldest(): number {
    return this.#isForward ? this.#start : this.#end;
  }

  get newest(): number {
    return this.#isForward ? this.#end : this.#start;
  }

  has(offset: number): boolean {
    return offset >= this.oldest && offset <= this.newest;
  }

  /** True if the range, extended to an offset, has no more than `batchesMax` batches. */
  canReach(offset: number, batchesMax: number): boolean {
    const length = this.#isForward ? offset - this.#start : this.#start - offset;
    return length >= 0 && length <= batchesMax;
  }

  versionOf(offset: number): number {
    return this.#versions[Math.abs(offset - this.#start)]!;
  }

  /** A state of this range. Nothing needs to be released. */
  stateAt(offset: number): PinnedState {
    return { version: this.versionOf(offset), offset, tables: this.engine.tables, release: () => {} };
  }

  /** If a batch fails, the range keeps the states before it. */
  *extendTo(offset: number, batches: BatchReader): Steps<void> {
    while (!this.has(offset)) {
      this.#step(yield* batches.at(this.#nextBatch));
      this.#versions.push(this.engine.version);
    }
  }

  /** Moves the start of a range that has one state to an offset ahead, without keeping the states between. */
  *skipTo(offset: number, batches: BatchReader): Steps<void> {
    for (let steps = 1; this.#start !== offset; steps++) {
      this.#step(yield* batches.at(this.#nextBatch));
      this.#start += this.#isForward ? 1 : -1;
      if (steps % BATCHES_PER_TRIM === 0) this.engine.trim(this.engine.version, Infinity);
    }
    this.engine.trim(this.engine.version, Infinity);
    this.#versions[0] = this.engine.version;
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
  }
}
