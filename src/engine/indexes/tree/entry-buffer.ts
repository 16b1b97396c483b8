import { ENTRY_BITS, EntryArray } from './entry-array.js';

const CHUNK_BITS = 12;
const CHUNK_SIZE = 1 << CHUNK_BITS;

/** The initial capacity, allocated at the first entry. The buffer never shrinks below it. */
const CAPACITY_MIN = 32;

/**
 * Unordered entries, by index. They are stored in chunks of 144 KiB, of which only the first grows by copying. A single
 * array that doubles would copy every entry during a load, and leave as much garbage.
 */
export class EntryBuffer {
  readonly #chunks: EntryArray[] = [new EntryArray(0)];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.bytes, 0);
  }

  chunkOf(at: number): EntryArray {
    return this.#chunks[at >> CHUNK_BITS]!;
  }

  indexInChunk(at: number): number {
    return at & (CHUNK_SIZE - 1);
  }

  refAt(at: number): number {
    return this.chunkOf(at).refs[at & (CHUNK_SIZE - 1)]!;
  }

  /** The version at which an entry was added. */
  addedAt(at: number): number {
    return this.chunkOf(at).addedAt(at & (CHUNK_SIZE - 1));
  }

  /** Whether the key prefix of an entry is below the one with the numbers x, y and z. */
  isPrefixBelow(at: number, x: number, y: number, z: number): boolean {
    const { numbers } = this.chunkOf(at);
    const i = (at & (CHUNK_SIZE - 1)) << ENTRY_BITS;
    const first = numbers[i]! - x;
    const second = numbers[i + 1]! - y;
    const third = numbers[i + 2]! - z;
    // All three differences are computed up front, because V8 deoptimises when a branch runs for the first time.
    return (first || second || third) < 0;
  }

  add(prefix: Float64Array, ref: number, added: number): number {
    const at = this.#append();
    this.chunkOf(at).set(at & (CHUNK_SIZE - 1), prefix, ref, added);
    return at;
  }

  /** Copies an entry from another array with a new ref, and returns its index. */
  addFrom(others: EntryArray, there: number, ref: number): number {
    const at = this.#append();
    this.chunkOf(at).copyAs(ref, others, there, at & (CHUNK_SIZE - 1));
    return at;
  }

  /** Removes an entry and copies it to `removed`; the last entry takes its index. */
  remove(at: number, removed: EntryArray): void {
    const chunk = this.chunkOf(at);
    removed.copy(chunk, at & (CHUNK_SIZE - 1), 0);
    const last = --this.#length;
    if (at < last) chunk.copy(this.chunkOf(last), last & (CHUNK_SIZE - 1), at & (CHUNK_SIZE - 1));
  }

  /** Removes all entries, and releases the memory if the capacity exceeds `capacityMax`. */
  clear(capacityMax: number): void {
    this.#length = 0;
    const capacity = (this.#chunks.length - 1) * CHUNK_SIZE + this.#chunks[0]!.capacity;
    if (capacity > Math.max(CAPACITY_MIN, capacityMax))
      this.#chunks.splice(0, this.#chunks.length, new EntryArray(CAPACITY_MIN));
  }

  #append(): number {
    const at = this.#length++;
    if (at >= CHUNK_SIZE) {
      if (at >> CHUNK_BITS === this.#chunks.length) this.#chunks.push(new EntryArray(CHUNK_SIZE));
    } else if (at === this.#chunks[0]!.capacity) this.#chunks[0]!.grow(Math.max(at * 2, CAPACITY_MIN));
    return at;
  }
}
