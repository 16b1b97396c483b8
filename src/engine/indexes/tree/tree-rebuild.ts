// Sorts the entries of a tree into new leaves, in steps, while the tree is in use:
//
// 1. It lists the rows that have entries. Rows are immutable, so later writes do not change the list.
// 2. It sorts them, and fills new leaves that nobody reads yet. Meanwhile, the tree reports the refs that it changes.
// 3. In one step, it replaces the leaves, removes the entries of the changed refs, and adds their current ones.
//
// It covers the rows whose slots are in the order of their primary keys, which then breaks ties at no cost. Deferred
// entries of later slots stay deferred: sorting by prefixes is faster for rows in any other order.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { blankArray } from '../chunked-array.js';
import { LoadedLeaves, type IndexedRows } from './bulk-load.js';
import type { DeferredEntries } from './deferred-entries.js';
import { EntryArray } from './entry-array.js';
import type { EntryBuffer } from './entry-buffer.js';
import { EntryLocator } from './entry-locator.js';
import { inSteps, ROWS_PER_STEP, type Stepwise } from './in-steps.js';
import { encodePrefix, PREFIX_WORDS } from './key-prefix.js';
import { CHUNK_LEAVES, LEAF_BITS, LEAF_SIZE } from './leaf-storage.js';
import type { Leaves } from './leaves.js';
import { areAscending, sortRows } from './sort-rows.js';

/** With more changed refs, the last step would take too long, and the rebuild is abandoned. */
export const CHANGED_MAX = 16_384;

const LEAVES_PER_STEP = 4 * CHUNK_LEAVES;

/** Scratch buffers. */
const prefix = new Float64Array(PREFIX_WORDS);
const removed = new EntryArray(1);

export class TreeRebuild {
  /** The refs whose entries were inserted or removed since the rebuild began. */
  readonly changed = new Set<number>();
  readonly #source: IndexedRows;
  readonly #leaves: Leaves;
  readonly #pending: EntryBuffer;
  readonly #deferred: DeferredEntries;
  readonly #steps = this.#run();

  constructor(source: IndexedRows, leaves: Leaves, pending: EntryBuffer, deferred: DeferredEntries) {
    this.#source = source;
    this.#leaves = leaves;
    this.#pending = pending;
    this.#deferred = deferred;
  }

  /** Returns false once the rebuild is finished or abandoned. In the second case, the tree is as it was. */
  step(): boolean {
    return this.changed.size <= CHANGED_MAX && this.#steps.next().done !== true;
  }

  *#run(): Stepwise {
    const { slots, fields, primaryKey } = this.#source;
    const isKnownOrder = 2 * slots.orderedSlots > slots.rows.length;
    const end = isKnownOrder ? slots.orderedSlots : slots.rows.length;
    // The last step adds the entries of later slots again, unless they are deferred.
    if (Math.min(slots.rows.length - end, this.#leaves.size) > CHANGED_MAX) return;
    for (const slot of slots.reusedSlots) this.changed.add(slot);
    const refs = new Int32Array(end);
    const rows = blankArray(end) as unknown as Row[];
    let count = 0;
    yield* inSteps(end, 4 * ROWS_PER_STEP, (from, to) => {
      for (let slot = from; slot < to; slot++) {
        if (this.#addedAt(slot) < 0 || this.changed.has(slot)) continue;
        refs[count] = slot;
        rows[count++] = slots.rows.at(slot)!;
      }
    });
    if (count === 0) return;
    rows.length = count;
    if (!isKnownOrder && !(yield* areAscending(rows, primaryKey))) return;
    const order = yield* sortRows(rows, fields);
    if (order === undefined) return;
    const locator = new EntryLocator(end);
    this.#replaceLeaves(yield* this.#createLeaves(rows, refs, order, locator), locator, end);
  }

  /** Computes the prefixes in the order of the rows in memory: key order would take a cache miss or two per entry. */
  *#createLeaves(rows: Row[], refs: Int32Array, order: Int32Array, locator: EntryLocator): Stepwise<LoadedLeaves> {
    const loaded = new LoadedLeaves(rows.length, CHUNK_LEAVES);
    const { storage, count } = loaded;
    let next = 0;
    yield* inSteps(count.length, LEAVES_PER_STEP, (from, to) => {
      for (let leaf = from; leaf < to; leaf++) {
        storage.reserve(leaf);
        for (let i = 0; i < count[leaf]!; i++) locator.setCell(refs[order[next++]!]!, (leaf << LEAF_BITS) + i);
      }
    });
    yield* inSteps(rows.length, ROWS_PER_STEP, (from, to) => {
      for (let i = from; i < to; i++) {
        const ref = refs[i]!;
        const cell = locator.cellOf(ref);
        const leaf = cell >> LEAF_BITS;
        encodePrefix(this.#source.keyOf(rows[i]!), false, 0x00, prefix);
        storage.chunkOf(leaf).set(storage.startOf(leaf) + (cell & (LEAF_SIZE - 1)), prefix, ref, this.#addedAt(ref));
      }
    });
    yield* inSteps(count.length, LEAVES_PER_STEP, (from, to) => {
      for (let leaf = from; leaf < to; leaf++) loaded.finish(leaf);
    });
    return loaded;
  }

  /** Compares no keys, because those of changed entries are no longer in their slots. */
  #replaceLeaves(loaded: LoadedLeaves, locator: EntryLocator, end: number): void {
    const leaves = this.#leaves;
    let deferred = 0;
    for (let ref = end; ref < this.#source.slots.rows.length; ref++) {
      if (leaves.locator.isDeferred(ref) && !this.changed.has(ref)) {
        locator.setDeferred(ref);
        deferred++;
      } else if (this.#addedAt(ref) >= 0) this.changed.add(ref);
    }
    const versions = Array.from(this.changed, (ref) => [ref, this.#addedAt(ref)] as const);
    leaves.locator.adopt(locator);
    leaves.replace(loaded);
    this.#pending.clear(0);
    this.#deferred.keep(deferred);
    for (const [ref, added] of versions) {
      const cell = leaves.locator.cellOf(ref);
      if (cell >= 0 && !leaves.tryRemove(cell, ref, removed))
        leaves.remove(leaves.indexOfCell(cell), cell, ref, removed);
      if (added < 0) continue;
      encodePrefix(this.#source.keyOf(this.#source.slots.rows.at(ref)!), false, 0x00, prefix);
      leaves.locator.setPending(ref, this.#pending.add(prefix, ref, added));
    }
  }

  /** The version at which the current entry of a ref was added; −1 if it has none. */
  #addedAt(ref: number): number {
    const { locator } = this.#leaves;
    if (locator.isDeferred(ref)) return this.#deferred.version;
    const cell = locator.cellOf(ref);
    if (cell >= 0) return this.#leaves.addedIn(cell);
    const index = locator.pendingOf(ref);
    return index < 0 ? -1 : this.#pending.addedAt(index);
  }
}
