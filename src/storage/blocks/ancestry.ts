// A failover, a move or a copy of the database gives the log a new lineage, but keeps its blocks. Each block names its
// lineage, so the log itself says up to which offset a position from before is still valid.

import { isSameLog, type Ancestry } from '../../log/lineage.js';
import { isCompacted } from '../../log/position.js';
import { readBlock } from './block-chain.js';
import type { BlockReader } from './block-reader.js';
import type { BlockStore } from './block-store.js';
import type { Block } from './block.js';
import { hasMoved } from './log-copy.js';

export class BlockAncestry implements Ancestry {
  readonly #store: BlockStore;
  readonly #log: BlockReader;
  readonly #ends = new Map<string, number | undefined>();

  constructor(store: BlockStore, log: BlockReader) {
    this.#store = store;
    this.#log = log;
  }

  get generation(): string | undefined {
    return this.#log.newest?.generation;
  }

  /** The cached result of `endOf`, if it was computed under the log's current lineage. */
  knownEndOf(lineage: string): number | undefined {
    return this.#ends.get(this.#keyOf(lineage));
  }

  async endOf(lineage: string): Promise<number | undefined> {
    const { newest } = this.#log;
    if (newest?.epoch === undefined || newest.lineage === lineage) return undefined;
    const key = this.#keyOf(lineage);
    while (!this.#ends.has(key)) {
      const { first } = await this.#store.range();
      try {
        const end = await this.#search(lineage, Math.max(first, newest.start), newest);
        await this.#log.checkKept(newest);
        this.#ends.set(key, end);
      } catch (error) {
        // Another process may have removed blocks meanwhile.
        if (!isCompacted(error) || (await this.#store.range()).first === first) throw error;
      }
    }
    return this.#ends.get(key);
  }

  /** Goes back one lineage at a time, with a binary search for its first block. */
  async #search(lineage: string, first: number, last: Block): Promise<number | undefined> {
    let before: Block | undefined;
    let renewal = last;
    for (let low = first; low < renewal.index;) {
      const block = await readBlock(this.#store, Math.floor((low + renewal.index) / 2));
      if (block.lineage === last.lineage) renewal = block;
      else {
        before = block;
        low = block.index + 1;
      }
    }
    if (before === undefined) return undefined;
    // If the same database lost its newest blocks, others may have been appended under the old lineage before any
    // process noticed. The last valid offset is then unknown.
    if (!hasMoved(before, renewal) && isSameLog(before.lineage, renewal.lineage)) return undefined;
    return before.lineage === lineage ? before.head : this.#search(lineage, first, before);
  }

  #keyOf(lineage: string): string {
    return JSON.stringify([this.generation, this.#log.lineage, lineage]);
  }
}
