import { checkStack, hasStack } from '../../../platform/runtime/stack-guard.js';
import type { EntryArray } from '../tree/entry-array.js';
import { HistoryPartition, type SourceReader } from './history-partition.js';
import { PartitionBuffer } from './partition-buffer.js';
import { RemovalQueue } from './removal-queue.js';

/** Minimum entries per partition, so that an index that seldom changes has few partitions. */
const PARTITION_SIZE_MIN = 128;

/** Estimated bytes per entry: its share of a leaf that is not quite full, and its key of two parts. */
const ENTRY_BYTES = 128;

/** From this number on, pending entries are flushed in idle time. */
const PENDING_MANY = 2 ** 13;

/** The limit on pending entries after a transaction. The first history read flushes this many in about 50 ms. */
const PENDING_MAX = 2 ** 17;

/**
 * Maximum lifetimes by level, in versions. Level 0 is below 256, each further one 16 times longer. With an extra level
 * for lifetimes below 16, scans of rows with 1,000 versions took a fifth longer, as they searched one more partition.
 */
const LIFETIMES_MAX = Array.from({ length: 13 }, (_, level) => 16 ** (level + 2));

/** An index history, for any type of source. */
export interface AnyIndexHistory {
  readonly size: number;
  readonly bytes: number;
  /** Increases with each change; a scan must then call `partitionsAt` again. */
  readonly revision: number;
  /** True if so many entries are pending that some should be flushed between transactions. */
  readonly isBehind: boolean;
  /** Flushes some pending entries. */
  catchUp(): void;
  /** The partitions that may contain entries visible to a version. */
  partitionsAt(version: number): readonly HistoryPartition<unknown>[];
  /** Drops the partitions that no version from `floor` on sees. */
  trim(floor: number): void;
  readonly contents: HistoryContents;
}

/** What a history consists of, for consistency checks. */
export interface HistoryContents {
  readonly sources: SourceReader<unknown>;
  readonly pending: Pick<RemovalQueue<unknown>, 'chunks' | 'length' | 'visible'>;
  readonly levels: readonly (readonly HistoryPartition<unknown>[])[];
  readonly nextDrop: number;
}

/** Stands in for the queue of an index that has never removed an entry. It stays empty. */
const NO_REMOVALS = new RemovalQueue<unknown>();

/** By level: the entries being flushed. Shared, since only one index flushes at a time. */
const buffers = LIFETIMES_MAX.map(() => new PartitionBuffer<unknown>());

/**
 * The entries that were removed from an index's tree but that some version still sees.
 *
 * Removed entries are first *pending*, in the order of removal: most are dropped before anyone reads them, at almost no
 * cost. They are flushed to partitions when someone reads history, and between transactions when many are pending.
 *
 * Flushed entries are divided into levels by lifetime. Each level is a sequence of *partitions* by the version of
 * removal, each covering at least the longest lifetime in it. So the entries that a version sees at a level lie in two
 * neighbouring partitions, or a few more if lifetimes have become longer, and include only some of one row's entries,
 * since each lived for a sixteenth of a partition or more. So a scan skips few invisible entries, however many versions
 * its rows have had: the cost grows with the number of levels, a logarithm. Partitions are dropped as a whole.
 */
export class IndexHistory<S> implements AnyIndexHistory {
  readonly #sources: SourceReader<S>;
  #pending = NO_REMOVALS as RemovalQueue<S>;
  /** The number of pending entries that earlier transactions removed. */
  #committed = 0;
  /** By level: the partitions, oldest first. */
  readonly #levels: HistoryPartition<S>[][] = [];
  #flushed = 0;
  /** Entries that the running transaction removed and a reader caused to be flushed, kept for undo; newest last. */
  readonly #undoable: Removal<S>[] = [];
  #revision = 0;
  /** No partition can be dropped below this floor. */
  #nextDrop = Infinity;

  constructor(sources: SourceReader<S>) {
    this.#sources = sources;
  }

  get size(): number {
    return this.#flushed + this.#pending.visible;
  }

  get bytes(): number {
    return this.#flushed * ENTRY_BYTES + this.#pending.bytes;
  }

  get revision(): number {
    return this.#revision;
  }

  /**
   * Adds a removed entry. The full key is read from `source`: the index key, then the primary key. `entry` has the
   * numbers from the tree. `since` is when the entry's last row was written, which may be after it was added.
   */
  add(source: S, slot: number, entry: EntryArray, removed: number, since: number): void {
    if (this.#pending === NO_REMOVALS) this.#pending = new RemovalQueue();
    this.#pending.push(source, slot, entry, removed, since);
    if (entry.addedAt(0) < removed) this.#revision++;
  }

  /** Removes the newest entry, when its removal is undone; returns the version at which it was added. */
  undoAdd(): number {
    if (this.#pending.length > 0) {
      const { visible } = this.#pending;
      const added = this.#pending.pop();
      if (this.#pending.visible < visible) this.#revision++;
      return added;
    }
    const { level, source, added } = this.#undoable.pop()!;
    if (level < 0) return added;
    const partitions = this.#levels[level]!;
    const partition = partitions.at(-1)!;
    partition.remove(source, added);
    if (partition.size === 0) partitions.pop();
    this.#flushed--;
    this.#revision++;
    return added;
  }

  /** Ends the running transaction, which can no longer be undone. */
  endTransaction(): void {
    this.#committed = this.#pending.length;
    // Flush only if enough stack is free, because an overflow here would interrupt the end of a transaction.
    if (this.#pending.length > PENDING_MAX && hasStack(this)) this.#flush(PENDING_MAX);
    this.#pending.releaseMemory();
    if (this.#undoable.length > 0) this.#undoable.length = 0;
  }

  get isBehind(): boolean {
    return this.#pending.length > PENDING_MANY;
  }

  catchUp(): void {
    this.#flush(Math.max(0, this.#pending.length - 1));
  }

  partitionsAt(version: number): HistoryPartition<S>[] {
    if (this.#pending.length > 0) checkStack(this);
    this.#flush(0);
    const found: HistoryPartition<S>[] = [];
    for (const [level, partitions] of this.#levels.entries()) {
      const end = version + lifetimeMax(level);
      for (let i = firstAfter(partitions, version); i < partitions.length && partitions[i]!.firstRemoved < end; i++)
        if (partitions[i]!.firstAdded <= version) found.push(partitions[i]!);
    }
    return found;
  }

  /** Drops pending entries that no version from `floor` on sees, and partitions of which none sees any entry. */
  trim(floor: number): void {
    const { visible } = this.#pending;
    this.#pending.drop(floor);
    if (this.#pending.visible < visible) this.#revision++;
    this.#committed = this.#pending.length;
    if (floor >= this.#nextDrop) this.#dropPartitions(floor);
  }

  get contents(): HistoryContents {
    return { sources: this.#sources, pending: this.#pending, levels: this.#levels, nextDrop: this.#nextDrop };
  }

  #dropPartitions(floor: number): void {
    this.#nextDrop = Infinity;
    for (const partitions of this.#levels) {
      const kept = firstAfter(partitions, floor);
      for (const partition of partitions.splice(0, kept)) this.#flushed -= partition.size;
      if (kept > 0) this.#revision++;
      if (partitions.length > 0) this.#nextDrop = Math.min(this.#nextDrop, partitions[0]!.lastRemoved);
    }
  }

  /** Flushes pending entries, oldest first, until at most `left` remain. */
  #flush(left: number): void {
    if (this.#pending.length <= left) return;
    // Clear the shared buffers, in case a failed flush of another index left entries in them.
    for (const buffer of buffers) if (buffer.count > 0) buffer.clear();
    while (this.#pending.length > left) this.#pending.drain(this.#flushOne);
    for (const partitions of this.#levels) partitions.at(-1)?.flush();
  }

  readonly #flushOne = (source: S, entries: EntryArray, at: number, removed: number, since: number): void => {
    const added = entries.addedAt(at);
    // Entries added and removed at the same version are kept only for undo.
    const level = added === removed ? -1 : levelOf(removed - added);
    if (this.#committed > 0) this.#committed--;
    else this.#undoable.push({ level, source, added });
    if (level < 0) return;
    this.#partitionFor(level, removed).add(source, entries, at, removed, since);
    this.#flushed++;
    this.#nextDrop = Math.min(this.#nextDrop, removed);
  };

  /** The newest partition of a level, or a new one if that has enough entries and covers enough versions. */
  #partitionFor(level: number, removed: number): HistoryPartition<S> {
    while (this.#levels.length <= level) this.#levels.push([]);
    const partitions = this.#levels[level]!;
    const last = partitions.at(-1);
    if (last !== undefined) {
      const length = Math.max(last.longestLifetime, lifetimeMax(level) / 4);
      if (last.size < PARTITION_SIZE_MIN || removed < last.firstRemoved + length) return last;
      last.flush();
    }
    const partition = new HistoryPartition(removed, this.#sources, buffers[level]! as PartitionBuffer<S>);
    partitions.push(partition);
    return partition;
  }
}

export function levelOf(lifetime: number): number {
  let level = 0;
  while (lifetime >= lifetimeMax(level)) level++;
  return level;
}

/** Entries of a level have a shorter lifetime than this, in versions. */
function lifetimeMax(level: number): number {
  return LIFETIMES_MAX[level]!;
}

/** The first partition with an entry removed after a version. */
function firstAfter(partitions: readonly { readonly lastRemoved: number }[], version: number): number {
  let low = 0;
  let high = partitions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (partitions[middle]!.lastRemoved <= version) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Information to undo a removal. */
interface Removal<S> {
  /** −1 if the entry is in no partition. */
  readonly level: number;
  readonly source: S;
  readonly added: number;
}
