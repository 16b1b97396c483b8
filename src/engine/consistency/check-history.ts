import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { assert } from '../../platform/assert.js';
import { LEAF_MAX } from '../indexes/removed-entries/history-leaf.js';
import type { HistoryPartition } from '../indexes/removed-entries/history-partition.js';
import { levelOf, type AnyIndexHistory } from '../indexes/removed-entries/index-history.js';
import type { RemovalQueue } from '../indexes/removed-entries/removal-queue.js';
import { encodePrefix, PREFIX_WORDS } from '../indexes/tree/key-prefix.js';

/** An entry that was removed from the tree. */
interface RemovedEntry {
  readonly key: Key;
  readonly slot: number;
  readonly added: number;
  readonly removed: number;
}

/** A removed entry; its key is read from `source`. */
interface Removal<S> {
  readonly source: S;
  readonly slot: number;
  readonly added: number;
  readonly removed: number;
}

type Queue<S> = Pick<RemovalQueue<S>, 'chunks' | 'length' | 'visible'>;

/** Every entry, in no particular order, without flushing. */
export function* historyEntries({ contents }: AnyIndexHistory): Generator<RemovedEntry> {
  const { sources, pending, levels } = contents;
  for (const partition of levels.flat()) yield* partitionEntries(partition);
  for (const { source, ...entry } of queueEntries(pending)) yield { key: sources.keyOf(source), ...entry };
}

export function* partitionEntries(partition: HistoryPartition<unknown>): Generator<RemovedEntry> {
  for (const leaf of partition.leaves) {
    const { lifetimes, slots } = leaf.columns;
    for (let i = 0; i < leaf.count; i++) {
      const at = leaf.start + i;
      const added = lifetimes[2 * at]!;
      const removed = lifetimes[2 * at + 1]!;
      yield { key: partition.keyAt(leaf, i), slot: slots[at]!, added, removed };
    }
  }
}

/** The queued entries that are visible in at least one version, oldest first. */
export function* queueEntries<S>(queue: Queue<S>): Generator<Removal<S>> {
  for (const chunk of queue.chunks) {
    for (let at = chunk.start; at < chunk.end; at++) {
      const added = chunk.entries.addedAt(at);
      const removed = chunk.times[2 * at]!;
      if (added < removed) yield { source: chunk.sources[at]!, slot: chunk.entries.refs[at]!, added, removed };
    }
  }
}

export function checkHistory({ contents, size }: AnyIndexHistory): void {
  const { pending, levels, nextDrop } = contents;
  checkQueue(pending);
  let flushed = 0;
  for (const [level, partitions] of levels.entries()) {
    let before = -Infinity;
    for (const partition of partitions) {
      assert(before <= partition.firstRemoved, 'partitions do not overlap');
      assert(partition.lastRemoved >= nextDrop, 'no partition can be dropped before the noted version');
      checkPartition(partition);
      for (const { added, removed } of partitionEntries(partition)) {
        assert(levelOf(removed - added) === level, 'every entry is in the level of its lifetime');
        const isCovered = removed >= partition.firstRemoved && removed <= partition.lastRemoved;
        assert(isCovered, 'every entry is in the partition of its removal');
      }
      before = partition.lastRemoved;
      flushed += partition.size;
    }
  }
  assert(flushed + pending.visible === size, 'the number of flushed entries is correct');
}

export function checkPartition(partition: HistoryPartition<unknown>): void {
  const prefix = new Float64Array(PREFIX_WORDS);
  let before: Key | undefined;
  let size = 0;
  for (let index = 0; index < partition.leaves.length; index++) {
    const leaf = partition.leafAt(index);
    const { count, start, sources } = leaf;
    const prefixes = leaf.columns.prefixes.subarray(PREFIX_WORDS * start);
    assert(count <= LEAF_MAX && (count > 0 || partition.leaves.length === 1), 'no leaf is empty or too large');
    assert(sources.length === count, 'a leaf has one source per entry');
    const firsts = partition.firstPrefixes.subarray(PREFIX_WORDS * index, PREFIX_WORDS * (index + 1));
    assert(index === 0 || firsts.every((number, i) => number === prefixes[i]), 'every leaf has its first prefix');
    for (let i = 0; i < count; i++) {
      const key = partition.keyAt(leaf, i);
      assert(before === undefined || compareKeys(before, key) <= 0, 'the entries of a partition are in order');
      encodePrefix(key, false, 0x00, prefix);
      for (let k = 0; k < PREFIX_WORDS; k++)
        assert(prefix[k] === prefixes[PREFIX_WORDS * i + k], 'every entry has the prefix of its key');
      before = key;
    }
    size += count;
  }
  assert(size === partition.size, 'the size of a partition is correct');
}

export function checkQueue<S>(queue: Queue<S>): void {
  let length = 0;
  let visible = 0;
  let before = -Infinity;
  for (const chunk of queue.chunks) {
    for (let at = chunk.start; at < chunk.end; at++) {
      const [removed, since] = chunk.times.subarray(2 * at) as unknown as [number, number];
      assert(before <= removed, 'removed entries are in the order of removal');
      assert(chunk.entries.addedAt(at) <= removed && since <= removed, 'no entry is removed before it is added');
      if (chunk.isVisible(at)) visible++;
      length++;
      before = removed;
    }
  }
  assert(length === queue.length && visible === queue.visible, 'the counts of the removal queue are correct');
}
