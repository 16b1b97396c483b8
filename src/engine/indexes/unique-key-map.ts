import type { Key, KeyPart } from '../../codecs/keys/key.js';
import { ChunkedArray } from './chunked-array.js';

const FILL_MAX = 0.6;

export interface KeyMatcher {
  /** True if the entry has this key, or one that begins with it. The last `skipped` parts need not be compared. */
  hasKey(ref: number, key: Key, skipped: 0 | 1): boolean;
}

/**
 * A hash table from keys to entry numbers, with open addressing in one typed array of `(hash, ref + 1)` pairs. Keys are
 * not stored: the `KeyMatcher` compares them.
 *
 * The exception is a last key part that is a string: the table keeps a reference to it. Reading it through the row
 * would be two cache misses in sequence; this way both are fetched at the same time.
 */
export class UniqueKeyMap {
  readonly #matcher: KeyMatcher;
  /** Index of the last key part; −1 if last parts are not stored. */
  readonly #lastPart: number;
  /** By entry: the last part of its key, if it is a string. */
  readonly #lastStrings = new ChunkedArray<string>();
  #pairs = new Int32Array(32);
  #mask = 15;
  /** Used pairs, including tombstones. */
  #used = 0;
  #size = 0;

  /** @param width the number of key parts; 0 if it varies */
  constructor(matcher: KeyMatcher, width: number) {
    this.#matcher = matcher;
    this.#lastPart = width - 1;
  }

  get size(): number {
    return this.#size;
  }

  /** Bytes of the pairs and of the references to strings. */
  get bytes(): number {
    return this.#pairs.byteLength + 8 * this.#lastStrings.length;
  }

  /** The entry with this key other than `except`, or −1. Without a key: an entry with this hash. */
  find(hash: number, key: Key | undefined, except = -1): number {
    const pairs = this.#pairs;
    const mask = this.#mask;
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const ref = pairs[2 * at + 1]! - 1;
      if (ref === -1) return -1;
      // Evaluated on every probe. Otherwise V8 would deoptimise this loop at the first matching hash.
      const isAllowed = ref !== except && ref >= 0;
      if (pairs[2 * at] === hash && isAllowed && (key === undefined || this.hasKey(ref, key))) return ref;
    }
  }

  /** The last key part of an existing entry, if it is a string. */
  lastStringOf(ref: number): string | undefined {
    return ref < this.#lastStrings.length ? this.#lastStrings.at(ref) : undefined;
  }

  /** True if an existing entry has this key. */
  hasKey(ref: number, key: Key): boolean {
    const text = this.lastStringOf(ref);
    const last = this.#lastPart < 0 ? undefined : key[this.#lastPart];
    if (text === undefined || typeof last !== 'string') return this.#matcher.hasKey(ref, key, 0);
    // Reading the length fetches the string while the matcher reads the row, if there are other parts.
    return text.length === last.length && (this.#lastPart === 0 || this.#matcher.hasKey(ref, key, 1)) && text === last;
  }

  /** Adds a new entry, whose key ends in `last`; returns true if another entry may have the same key. */
  add(hash: number, ref: number, last: KeyPart): boolean {
    if (typeof last === 'string' && this.#lastPart >= 0) this.#lastStrings.set(ref, last);
    return this.#insert(hash, ref);
  }

  /** Removes an existing entry. Leaves a tombstone (−1) if a probe sequence may continue behind it. */
  remove(hash: number, ref: number): void {
    let at = hash & this.#mask;
    while (this.#pairs[2 * at + 1] !== ref + 1) at = (at + 1) & this.#mask;
    this.#removeAt(at, ref);
  }

  /** Removes the entries that `isKept` refuses. */
  retain(isKept: (ref: number) => boolean): void {
    for (let at = 0; at <= this.#mask; at++) {
      const ref = this.#pairs[2 * at + 1]! - 1;
      if (ref >= 0 && !isKept(ref)) this.#removeAt(at, ref);
    }
  }

  #removeAt(at: number, ref: number): void {
    const last = this.#pairs[2 * ((at + 1) & this.#mask) + 1] === 0;
    this.#pairs[2 * at + 1] = last ? 0 : -1;
    if (last) this.#used--;
    this.#size--;
    if (ref < this.#lastStrings.length) this.#lastStrings.set(ref, undefined);
  }

  #insert(hash: number, ref: number): boolean {
    if (this.#used >= (this.#mask + 1) * FILL_MAX) this.reserve(2 * this.#size);
    let at = hash & this.#mask;
    let mayBeDuplicate = false;
    for (; this.#pairs[2 * at + 1]! > 0; at = (at + 1) & this.#mask)
      if (this.#pairs[2 * at] === hash) mayBeDuplicate = true;
    // If the entry replaces a tombstone, an equal key may follow in the probe sequence.
    if (this.#pairs[2 * at + 1] === 0) this.#used++;
    else mayBeDuplicate = true;
    this.#pairs[2 * at] = hash;
    this.#pairs[2 * at + 1] = ref + 1;
    this.#size++;
    return mayBeDuplicate;
  }

  /** Replaces all entries with those of a map for the same keys, without hashing them again. */
  copyFrom(other: UniqueKeyMap): void {
    this.#pairs = other.#pairs.slice();
    this.#mask = other.#mask;
    this.#used = other.#used;
    this.#size = other.#size;
    this.#lastStrings.copyFrom(other.#lastStrings);
  }

  /** Prefetches the place of a hash. The result is meaningless. */
  prefetch(hash: number): number {
    return this.#pairs[2 * (hash & this.#mask)]!;
  }

  /** Makes room for `count` entries, and removes tombstones. */
  reserve(count: number): void {
    const old = this.#pairs;
    let capacity = 16;
    while (count >= capacity * FILL_MAX) capacity *= 2;
    this.#pairs = new Int32Array(capacity * 2);
    this.#mask = capacity - 1;
    this.#used = this.#size = 0;
    for (let i = 0; i < old.length; i += 2) if (old[i + 1]! > 0) this.#insert(old[i]!, old[i + 1]! - 1);
  }
}
