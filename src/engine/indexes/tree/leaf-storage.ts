import { EntryArray, grown } from './entry-array.js';

export const LEAF_BITS = 7;
export const LEAF_SIZE = 1 << LEAF_BITS;

/** Leaves per chunk, which takes 144 KiB. */
export const CHUNK_BITS = 5;
export const CHUNK_LEAVES = 1 << CHUNK_BITS;

/** The position of an entry: the leaf's index in the directory, and the entry's index in the order of the leaf. */
export interface EntryPosition {
  leaf: number;
  at: number;
}

/**
 * Storage for leaves. It grows by a chunk: copying everything, with a million rows, delayed a transaction and triggered
 * a full garbage collection. Only the last chunk may be smaller than the others.
 *
 * Each leaf has an *order* beside its entries: one number per entry, with the entry's cell in the lowest bits and its
 * search hint above; then the free cells. Entries stay in their cells, so that an insertion only moves small numbers.
 */
export class LeafStorage {
  readonly #chunks: EntryArray[] = [];
  readonly #orders: Int32Array[] = [];

  /** @param leaves initial capacity; very small by default, since there can be many small trees */
  constructor(leaves = 0) {
    for (let left = leaves; left > 0; left -= CHUNK_LEAVES) this.#add(Math.min(left, CHUNK_LEAVES) << LEAF_BITS);
    if (leaves === 0) this.#add(4);
  }

  get bytes(): number {
    const entries = (this.#chunks.length - 1) * this.#chunks[0]!.bytes + this.#chunks.at(-1)!.bytes;
    return entries + (this.#orders.length - 1) * this.#orders[0]!.byteLength + this.#orders.at(-1)!.byteLength;
  }

  chunkOf(leaf: number): EntryArray {
    return this.#chunks[leaf >> CHUNK_BITS]!;
  }

  /** The orders of all leaves in the same chunk. */
  orderOf(leaf: number): Int32Array {
    return this.#orders[leaf >> CHUNK_BITS]!;
  }

  /** Where a leaf begins in its chunk and in `orderOf`. */
  startOf(leaf: number): number {
    return (leaf & (CHUNK_LEAVES - 1)) << LEAF_BITS;
  }

  /** Ensures capacity for a leaf; all leaves before it must have been reserved. */
  reserve(leaf: number): void {
    const index = leaf >> CHUNK_BITS;
    // Adds at most an eighth of the existing capacity, since growing a chunk copies it.
    if (index === this.#chunks.length) this.#add(Math.min(CHUNK_LEAVES, 4 * index) << LEAF_BITS);
    else this.#growTo(index, this.startOf(leaf) + LEAF_SIZE);
  }

  /** Enlarges the first leaf, which is small at first, and returns the number of its cells. */
  growFirst(): number {
    this.#growTo(0, this.#chunks[0]!.capacity + 1);
    return Math.min(this.#chunks[0]!.capacity, LEAF_SIZE);
  }

  #add(capacity: number): void {
    this.#chunks.push(new EntryArray(capacity));
    this.#orders.push(identityOrder(new Int32Array(capacity), 0));
  }

  #growTo(index: number, count: number): void {
    const chunk = this.#chunks[index]!;
    if (count <= chunk.capacity) return;
    const before = chunk.capacity;
    chunk.grow(Math.min(Math.max(count, before * 2), CHUNK_LEAVES << LEAF_BITS));
    this.#orders[index] = identityOrder(grown(this.#orders[index]!, new Int32Array(chunk.capacity)), before);
  }
}

/** Fills `order` from index `from` with the identity permutation of each leaf. */
function identityOrder(order: Int32Array, from: number): Int32Array {
  for (let i = from; i < order.length; i++) order[i] = i & (LEAF_SIZE - 1);
  return order;
}
