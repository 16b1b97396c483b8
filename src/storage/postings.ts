import { binarySearch } from '../platform/collections/binary-search.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { Steps } from '../platform/async/steps.js';
import type { OffsetRange, SearchRange } from '../log/history/archive.js';

const CAPACITY_MIN = 16;

/** Pairs of a key and an entry, added by ascending entry. Entries are counted from 0 in their index. */
export class Postings {
  #keys = new Uint32Array(0);
  #entries = new Uint32Array(0);
  length = 0;

  get bytes(): number {
    return this.#keys.byteLength + this.#entries.byteLength;
  }

  add(key: number, entry: number): void {
    if (this.length === this.#keys.length) {
      this.#keys = doubled(this.#keys);
      this.#entries = doubled(this.#entries);
    }
    this.#keys[this.length] = key;
    this.#entries[this.length++] = entry;
  }

  /** The first entries in a range that have a key. */
  find(key: number, { from, to, limit }: EntryRange): number[] {
    const firstFrom = (entry: number): number => binarySearch(0, this.length, (i) => this.#entries[i]! >= entry);
    const keys = this.#keys.subarray(0, firstFrom(to + 1));
    const found: number[] = [];
    for (let next = firstFrom(from); found.length < limit; next++) {
      next = keys.indexOf(key, next);
      if (next < 0) break;
      if (this.#entries[next] !== found.at(-1)) found.push(this.#entries[next]!);
    }
    return found;
  }

  /** Concatenates `others` and these postings into one flat array: key, entry, key, entry … */
  after(others: Uint32Array): Uint32Array {
    const pairs = new Uint32Array(others.length + 2 * this.length);
    pairs.set(others);
    for (let i = 0, at = others.length; i < this.length; i++) {
      pairs[at++] = this.#keys[i]!;
      pairs[at++] = this.#entries[i]!;
    }
    return pairs;
  }

  /** A copy without the first pairs. */
  without(count: number): Postings {
    const rest = new Postings();
    for (let i = count; i < this.length; i++) rest.add(this.#keys[i]!, this.#entries[i]!);
    return rest;
  }
}

/** A search for entries of an index. */
export interface EntryRange extends OffsetRange {
  readonly limit: number;
}

/** Converts a range of offsets to entry numbers in an index whose first entry has the offset `base`. */
export function entryRange({ from, to, limit = Infinity }: SearchRange, base: number): EntryRange {
  return { from: Math.max(0, from - base), to: to - base, limit };
}

function doubled(array: Uint32Array): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(Math.max(CAPACITY_MIN, 2 * array.length));
  larger.set(array);
  return larger;
}

const DIGIT_BITS = 11;
const DIGIT_MASK = 2 ** DIGIT_BITS - 1;
/** Array elements per step of the sort. */
const STEP = 2 ** 16;

/** Sorts pairs by key, with a radix sort, which keeps the order of equal keys. Overwrites the given array. */
export function* sortByKey(pairs: Uint32Array, pacer: Pacer): Steps<Uint32Array> {
  let from: Uint32Array = pairs;
  let to: Uint32Array = new Uint32Array(pairs.length);
  for (let shift = 0; shift < 32; shift += DIGIT_BITS) {
    const starts = digitStarts(from, shift);
    for (let at = 0; at < from.length; at += STEP) {
      distribute(from.subarray(at, at + STEP), to, starts, shift);
      if (pacer.isDue()) yield pacer.pause();
    }
    [from, to] = [to, from];
  }
  return from;
}

/** Where the pairs with each value of a digit begin. */
function digitStarts(pairs: Uint32Array, shift: number): Uint32Array {
  const starts = new Uint32Array(DIGIT_MASK + 2);
  for (let i = 0; i < pairs.length; i += 2) starts[((pairs[i]! >>> shift) & DIGIT_MASK) + 1]! += 2;
  for (let digit = 1; digit < starts.length; digit++) starts[digit]! += starts[digit - 1]!;
  return starts;
}

function distribute(pairs: Uint32Array, to: Uint32Array, starts: Uint32Array, shift: number): void {
  for (let i = 0; i < pairs.length; i += 2) {
    const digit = (pairs[i]! >>> shift) & DIGIT_MASK;
    const at = starts[digit]!;
    starts[digit] = at + 2;
    to[at] = pairs[i]!;
    to[at + 1] = pairs[i + 1]!;
  }
}
