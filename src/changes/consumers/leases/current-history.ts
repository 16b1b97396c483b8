import type { LeaseLog } from './lease-log.js';
import type { ConsumerRecord, ConsumerRecords } from '../../../storage/blocks/block-positions.js';
import type { ReadOnlyLog } from '../../../log/log.js';
import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import type { Position } from '../../../log/position.js';

export type Progress = Pick<ConsumerRecord, 'lineage' | 'generation' | 'offset' | 'status' | 'checkpoint'>;

/** Distinguishes positions in the history that this process has loaded from positions in a replaced history. */
export class CurrentHistory {
  readonly #log: ReadOnlyLog;
  readonly #blocks: LeaseLog;
  /** The log generations in which positions are valid, oldest first. A restore that only skips ahead adds one. */
  #generations: string[] = [];
  #stamp: HistoryStamp | undefined;

  constructor(log: ReadOnlyLog, blocks: LeaseLog) {
    this.#log = log;
    this.#blocks = blocks;
    this.reset();
  }

  /** Call when the state of the store was replaced. */
  reset(): void {
    if (this.#stamp?.hasDiverged === true) this.#generations = [];
    this.#stamp = this.#log.stamp();
    this.#generations.push(this.#blocks.newest!.generation);
  }

  /** The progress of a consumer that has finished a batch. */
  at(offset: number): Progress {
    return { lineage: this.#log.lineage, generation: this.#generations.at(-1)!, offset, status: 'held' };
  }

  has(progress: Progress): boolean {
    return progress.lineage === this.#log.lineage && this.isInGeneration(progress);
  }

  /** True for a position that was not replaced by a restore. It may be from before a failover, a move or a copy. */
  isInGeneration({ generation, status }: Progress): boolean {
    return status !== 'invalid' && this.#generations.includes(generation);
  }

  /** Looks up the earlier lineages of records, for `isInherited` and `heldAfter`. */
  async findAncestors(records: ConsumerRecords): Promise<void> {
    for (const record of records.values())
      if (this.isInGeneration(record)) await this.#blocks.ancestry.endOf(record.lineage);
  }

  /** True for a position in an earlier lineage that the current one continues. */
  isInherited(progress: Progress): boolean {
    return this.isInGeneration(progress) && this.#blocks.ancestry.knownEndOf(progress.lineage) !== undefined;
  }

  /**
   * The offset after which the log must keep batches for a consumer. For a position in an earlier lineage, at least the
   * last batch of that lineage is kept.
   */
  heldAfter({ lineage, offset }: Position): number {
    const end = this.#blocks.ancestry.knownEndOf(lineage);
    return end === undefined ? offset : Math.max(0, Math.min(offset, end - 1));
  }

  /** Moves valid positions to the newest generation: other processes cannot tell that a restore only skipped ahead. */
  carryOver(records: ConsumerRecords): void {
    const generation = this.#generations.at(-1)!;
    for (const [name, record] of records) if (this.has(record)) records.set(name, { ...record, generation });
  }
}
