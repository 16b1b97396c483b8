import type { Log } from '../../log/log.js';

/** The number of batches with jumps that are recorded between two trims. */
const TRIM_EVERY = 1024;

/** The memory of the jumps of one batch, in bytes. */
const BATCH_BYTES = 230;

/**
 * Finds the value that a sequence had before a batch, since a batch stores only the new value. Most batches increment
 * by 1, so only other changes (jumps) are recorded, for as long as their batches are in memory.
 */
export class SequenceJumps {
  /** Nothing is recorded before there is a log. */
  #log: Pick<Log, 'floor'> | undefined;
  #start = Infinity;
  #trimAt = TRIM_EVERY;
  /** The value of each sequence before a jump, by ascending offset and by sequence. */
  readonly #before = new Map<number, Map<string, number | undefined>>();

  get bytes(): number {
    return BATCH_BYTES * this.#before.size;
  }

  /** Records the batches after an offset. */
  startAfter(offset: number, log = this.#log): void {
    this.#log = log;
    this.#start = offset;
    this.#before.clear();
  }

  record(offset: number, name: string, before: number | undefined, after: number): void {
    if (this.#log === undefined || before === previous(after)) return;
    this.#before.getOrInsertComputed(offset, () => new Map()).set(name, before);
    if (this.#before.size < this.#trimAt) return;
    for (const old of this.#before.keys()) {
      if (this.covers(old)) break;
      this.#before.delete(old);
    }
    this.#trimAt = this.#before.size + TRIM_EVERY;
  }

  covers(offset: number): boolean {
    return offset > this.#start && offset >= (this.#log?.floor ?? Infinity);
  }

  /**
   * A sequence's value before the batch at `offset`; undefined if that batch created the sequence. Assumes an increment
   * of 1 if no jump is recorded.
   */
  before(offset: number, name: string, after: number): number | undefined {
    const jumps = this.#before.get(offset);
    return jumps?.has(name) === true ? jumps.get(name) : previous(after);
  }
}

function previous(value: number): number | undefined {
  return value === 1 ? undefined : value - 1;
}
