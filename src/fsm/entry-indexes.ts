import { binarySearch, MemoirError, show, type Tables } from '../core/facade.js';
import { type MachineSetup, type Store } from '../store/facade.js';
import type { Entry } from './types.js';

/** The maximum number of index gaps to remember. The oldest are kept, because their batches are dropped first. */
const GAPS_MAX = 2 ** 16;

/**
 * Converts between the indexes of entries and the offsets of their batches. Indexes can have gaps: an index in a gap
 * refers to the state after the preceding entry.
 */
export class EntryIndexes {
  readonly #store: Store<Tables>;
  readonly #setup: MachineSetup;
  readonly #applied: () => number;
  /** The last index before each gap, by ascending offset. It cannot be derived once its batch is dropped. */
  readonly #gaps = new Map<number, number>();
  /** Caches the index of the state before the oldest batch. */
  #oldest: { readonly offset: number; readonly index: number } | undefined;

  constructor(store: Store<Tables>, setup: MachineSetup, applied: () => number) {
    this.#store = store;
    this.#setup = setup;
    this.#applied = applied;
  }

  /** Call before applying an entry whose index leaves a gap. */
  recordGap(): void {
    const { retainedFrom: floor, head } = this.#store;
    for (const offset of this.#gaps.keys()) {
      if (offset >= floor - 1) break;
      this.#gaps.delete(offset);
    }
    if (this.#gaps.size < GAPS_MAX) this.#gaps.set(head, this.#applied());
  }

  /** Call after a restore. */
  reset(): void {
    this.#gaps.clear();
    this.#oldest = undefined;
  }

  /** @throws `OffsetInvalid`, `OffsetInFuture`, `OffsetCompacted` */
  offsetOf(index: number): number {
    const applied = this.#applied();
    checkIndex(index);
    if (index > applied) {
      const fields = { requested: index, head: applied };
      throw new MemoirError('OffsetInFuture', `index ${index} is not applied: the newest is ${applied}`, fields);
    }
    const offset = this.find(index);
    if (offset !== undefined) return offset;
    throw this.#compacted(index, this.#store.retainedFrom);
  }

  /** The offset of an index that is applied; undefined if its state is no longer in the history. */
  find(index: number): number | undefined {
    const { head, retainedFrom: floor } = this.#store;
    // Each batch uses at least one index, which bounds the search.
    const first = Math.max(floor, head + 1 - (this.#applied() - index));
    const offset = binarySearch(first, head + 1, (at) => this.indexOf(at) > index) - 1;
    return offset >= floor || index >= this.indexOf(offset) ? offset : undefined;
  }

  indexOf(offset: number): number {
    const { head, retainedFrom: floor } = this.#store;
    if (offset === head) return this.#applied();
    if (offset !== floor - 1) return indexIn(this.#setup.batchAt(offset));
    if (this.#oldest?.offset !== offset) this.#oldest = { offset, index: this.#indexBefore(floor) };
    return this.#oldest.index;
  }

  /** The index of the state before the oldest batch. If it is unknown, the index just before that batch is used. */
  #indexBefore(floor: number): number {
    if (floor === 1) return 0;
    return this.#gaps.get(floor - 1) ?? this.indexOf(floor) - 1;
  }

  /** The state hash at an index, whose batch must be in memory. @throws as `offsetOf` */
  stateHash(index: number): string {
    const offset = this.offsetOf(index);
    try {
      return this.#store.stateHash(offset);
    } catch (error) {
      const isCompacted = error instanceof MemoirError && error.code === 'OffsetCompacted';
      throw isCompacted ? this.#compacted(index, error.floor!) : error;
    }
  }

  /** @param floor the offset of the oldest batch that is kept; the error has only indexes */
  #compacted(index: number, floor: number): MemoirError {
    const oldest = this.indexOf(Math.min(floor, this.#store.head));
    const fields = { requested: index, floor: oldest, head: this.#applied() };
    return new MemoirError('OffsetCompacted', `index ${index} was compacted: use index ${oldest} or later`, fields);
  }
}

export function checkIndex(index: number): void {
  if (Number.isSafeInteger(index) && index >= 0) return;
  throw new MemoirError('OffsetInvalid', `an index must be a whole number from 0, got ${show(index)}`);
}

function indexIn({ meta }: { readonly meta: unknown }): number {
  return (meta as { readonly index: number }).index;
}

export function checkEntry(entry: Entry): Entry {
  if (typeof entry !== 'object' || (entry as unknown) === null)
    throw new MemoirError('OptionInvalid', `an entry must be an object of index, term and data, got ${typeof entry}`);
  const { index, term } = entry;
  if (Number.isSafeInteger(index) && index > 0 && Number.isSafeInteger(term) && term >= 0) return entry;
  throw new MemoirError('OptionInvalid', `index and term must be whole numbers, got ${String([index, term])}`);
}
