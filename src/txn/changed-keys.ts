import { compareBounds, type KeyInterval } from '../codecs/keys/key-range.js';
import { compareKeys, type Key } from '../codecs/keys/key.js';
import type { Log } from '../log/log.js';
import type { HistoryStamp } from '../log/history/history-stamp.js';
import { binarySearch } from '../platform/collections/binary-search.js';
import { platform } from '../platform/platform.js';
import { isStackFull } from '../platform/runtime/stack-guard.js';
import type { TableIndex } from '../engine/indexes/table-index.js';
import type { Read } from '../engine/views/read-set.js';
import type { Committer } from './commit/committer.js';

/** The numbers of batches in a block, largest first. A block begins after a multiple of its size. */
const SIZES = [4096, 512, 64, 8, 1];

/** A block's keys are cached after this many checks have reached it: sorting them costs as much as several checks. */
const CHECKS_MIN = 8;

/** Cache limits: blocks per size, keys in total, and keys per block of several batches. */
const BLOCKS_MAX = 4096;
const KEYS_MAX = 2 ** 20;
const BLOCK_KEYS_MAX = 2 ** 16;

/** Keys are dropped after this time, in ms. */
const LIFETIME_MS = 5000;

interface Block {
  checks: number;
  /** The sorted keys of the changed rows, before and after each change; undefined if too many, or unknown. */
  keys?: Map<TableIndex, readonly Key[] | undefined>;
}

/**
 * Lets conflict checks skip batches. Each of n transactions that began at once compares its reads with the batches of
 * the others, which takes n² steps. With the sorted keys of aligned blocks of batches, which all checks share, each
 * takes a few binary searches. It is only a cache: a check finds the same batch without it.
 */
export class ChangedKeys {
  readonly #log: Pick<Log, 'stamp'>;
  readonly #committer: Committer;
  /** The blocks of each size, keyed by the offset before the block. */
  readonly #levels = SIZES.map((size) => ({ size, blocks: new Map<number, Block>() }));
  #keys = 0;
  #stamp: HistoryStamp;
  #reverts = 0;
  #isExpiring = false;

  constructor(log: Pick<Log, 'stamp'>, committer: Committer) {
    this.#log = log;
    this.#stamp = log.stamp();
    this.#committer = committer;
  }

  /** Advances from `after` past the batches that are known not to conflict with `reads`. Returns the offset reached. */
  skip(after: number, reads: readonly Read[]): number {
    const { reverts } = this.#committer;
    if (!this.#stamp.isValid || reverts !== this.#reverts || this.#keys > KEYS_MAX) {
      this.#clear();
      this.#stamp = this.#log.stamp();
      this.#reverts = reverts;
    }
    let skipped = after;
    for (;;) {
      const size = this.#unreadAfter(skipped, reads);
      if (size === 0) return skipped;
      skipped += size;
    }
  }

  /** The size of the largest block after an offset that is known not to conflict with `reads`; 0 if there is none. */
  #unreadAfter(after: number, reads: readonly Read[]): number {
    const { head } = this.#committer;
    for (const { size, blocks } of this.#levels) {
      if (after % size !== 0 || after + size > head) continue;
      let block = blocks.get(after);
      if (block === undefined) {
        if (blocks.size === BLOCKS_MAX) blocks.clear();
        block = { checks: 0 };
        blocks.set(after, block);
      }
      if (++block.checks >= CHECKS_MIN && this.#isUnread(block, after, size, reads)) return size;
    }
    return 0;
  }

  #isUnread(block: Block, after: number, size: number, reads: readonly Read[]): boolean {
    block.keys ??= new Map();
    const byIndex = block.keys;
    return reads.every(({ index, interval }) => {
      if (!byIndex.has(index)) byIndex.set(index, this.#sortedKeys(index, after, size));
      const keys = byIndex.get(index);
      return keys !== undefined && !hasKeyIn(keys, interval);
    });
  }

  #sortedKeys(index: TableIndex, after: number, size: number): readonly Key[] | undefined {
    const keys: Key[] = [];
    try {
      for (let offset = after + 1; offset <= after + size; offset++) {
        const batch = this.#committer.find(offset);
        if (batch === undefined || keys.length > BLOCK_KEYS_MAX) return undefined;
        for (const change of batch.changes) {
          if (change.table !== index.place.table) continue;
          for (const row of [change.before, change.after])
            if (row !== undefined) for (const key of index.keysOf(row)) keys.push(key);
        }
      }
    } catch (error) {
      if (isStackFull(error)) throw error;
      // An index may have no key for rows that were written before it was added.
      return undefined;
    }
    this.#keys += Math.min(keys.length, BLOCK_KEYS_MAX);
    this.#expireLater();
    return keys.sort(compareKeys);
  }

  #expireLater(): void {
    if (this.#isExpiring) return;
    this.#isExpiring = true;
    platform.after(LIFETIME_MS, this, ChangedKeys.#expire);
  }

  static readonly #expire = (keys: ChangedKeys): void => {
    keys.#isExpiring = false;
    keys.#clear();
  };

  #clear(): void {
    for (const { blocks } of this.#levels) blocks.clear();
    this.#keys = 0;
  }
}

function hasKeyIn(keys: readonly Key[], interval: KeyInterval): boolean {
  const boundAt = (at: number) => ({ parts: keys[at]!, side: 0, isPrefix: false }) as const;
  const first = binarySearch(0, keys.length, (at) => compareBounds(interval.low, boundAt(at)) <= 0);
  return first < keys.length && compareBounds(interval.high, boundAt(first)) >= 0;
}
