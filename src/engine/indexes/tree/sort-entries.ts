import { retainHiddenClass } from '../../../platform/runtime/v8-hidden-classes.js';
import { ENTRY_BITS } from './entry-array.js';
import { PREFIX_BYTES, SKIP_MAX } from './key-prefix.js';
import { EntryBuffer } from './entry-buffer.js';

/** The workspace for this many entries is kept: allocating it takes a tenth of a sort. */
const CAPACITY_KEPT = 4096;

/** Numbers per key prefix. */
const WORDS = 3;
/** Fewer entries than this are compared by their whole prefixes. */
const NUMBERS_MIN = 8;
/** Ranges with at most this many entries are sorted by insertion. */
const INSERTION_MAX = 32;
/** Most bits of a digit: its counters must fit into the processor's cache. */
const DIGIT_BITS_MAX = 12;

/** Compares entries with equal key prefixes. */
export interface TieBreaker {
  compareRefs(a: number, b: number): number;
  /** Computes the prefix of an entry's key after its first `skip` bytes. */
  encodePrefix(ref: number, skip: number, into: Float64Array): void;
}

/** Receives a computed prefix. */
const prefix = new Float64Array(WORDS);

/** Radix sort buckets for the low and the high digit. They first hold counts, then the next output positions. */
const lowPlaces = new Int32Array(1 << DIGIT_BITS_MAX);
const highPlaces = new Int32Array(1 << DIGIT_BITS_MAX);

/** The lowest and the highest number of a range. */
const bounds = new Float64Array(2);

/**
 * Sorts entries by key prefix, most significant number first, and equal prefixes by `ties`. Long ranges use radix sort,
 * least significant digit first (Knuth, 'The art of computer programming' 3, 5.2.5), short ones insertion sort.
 * @returns the indexes of the entries in order; the array may be longer, and the next sort reuses it
 */
export function sortEntries(entries: EntryBuffer, ties: TieBreaker): Int32Array {
  const count = entries.length;
  const workspace = count > CAPACITY_KEPT ? new Workspace(count) : (keptWorkspace ?? new Workspace(CAPACITY_KEPT));
  if (count <= CAPACITY_KEPT) keptWorkspace = workspace;
  workspace.reset(count);
  new Sort(entries, workspace, ties).sort(0, 0, count);
  return workspace.order;
}

class Workspace {
  readonly order: Int32Array;
  readonly nextOrder: Int32Array;
  /** The numbers to sort by, in the current order, and the arrays for the next order. */
  readonly keys: Float64Array;
  readonly nextKeys: Float64Array;
  /** After the low-digit pass: each entry's high digit, and its position before the pass. */
  readonly highDigits: Int32Array;
  readonly places: Int32Array;

  constructor(size: number) {
    this.order = new Int32Array(size);
    this.nextOrder = new Int32Array(size);
    this.keys = new Float64Array(size);
    this.nextKeys = new Float64Array(size);
    this.highDigits = new Int32Array(size);
    this.places = new Int32Array(size);
  }

  /** The loop has its own method: V8 optimises a long loop as it runs, and would deoptimise at any code after it. */
  reset(count: number): void {
    for (let i = 0; i < count; i++) this.order[i] = i;
  }
}

let keptWorkspace: Workspace | undefined;

class Sort {
  readonly #entries: EntryBuffer;
  readonly #order: Int32Array;
  readonly #ties: TieBreaker;
  readonly #keys: Float64Array;
  readonly #nextKeys: Float64Array;
  readonly #nextOrder: Int32Array;
  readonly #highDigits: Int32Array;
  readonly #places: Int32Array;
  readonly #skip: number;

  /** @param skip bytes of the keys before the prefixes of these entries */
  constructor(entries: EntryBuffer, workspace: Workspace, ties: TieBreaker, skip = 0) {
    this.#skip = skip;
    this.#entries = entries;
    this.#ties = ties;
    this.#order = workspace.order;
    this.#nextOrder = workspace.nextOrder;
    this.#keys = workspace.keys;
    this.#nextKeys = workspace.nextKeys;
    this.#highDigits = workspace.highDigits;
    this.#places = workspace.places;
  }

  /** Sorts a range by one number of the prefixes, then each range of equal numbers by the next. */
  sort(word: number, from: number, to: number): void {
    if (to - from < NUMBERS_MIN) {
      this.#sortFew(from, to);
      return;
    }
    if (word === WORDS) {
      if (this.#skip < SKIP_MAX) this.#sortBySuffix(from, to);
      else this.#sortByKeys(from, to);
      return;
    }
    this.#readKeys(word, from, to);
    if (word + 1 < WORDS && to - from > INSERTION_MAX) this.#refine(word + 1, from, to);
    this.#sortNumbers(from, to);
    this.#sortTies(word + 1, from, to);
  }

  /** Sorts a range with equal prefixes by the next bytes of the keys. */
  #sortBySuffix(from: number, to: number): void {
    const skip = this.#skip + PREFIX_BYTES;
    const order = this.#order.subarray(from, to);
    const suffixes = new EntryBuffer();
    for (const one of order) {
      const ref = this.#entries.refAt(one);
      this.#ties.encodePrefix(ref, skip, prefix);
      suffixes.add(prefix, ref, 0);
    }
    const workspace = new Workspace(order.length);
    for (let i = 0; i < order.length; i++) workspace.order[i] = i;
    new Sort(suffixes, workspace, this.#ties, skip).sort(0, 0, order.length);
    const places = order.slice();
    for (let i = 0; i < order.length; i++) order[i] = places[workspace.order[i]!]!;
  }

  #sortByKeys(from: number, to: number): void {
    const entries = this.#entries;
    this.#order.subarray(from, to).sort((a, b) => this.#ties.compareRefs(entries.refAt(a), entries.refAt(b)));
  }

  // Each loop is a separate method: V8 compiles a long loop while it runs, and repeatedly discards that code if the
  // statements after it had never run (seen on Node 26).

  #readKeys(word: number, from: number, to: number): void {
    const entries = this.#entries;
    for (let i = from; i < to; i++) {
      const one = this.#order[i]!;
      this.#keys[i] = entries.chunkOf(one).numbers[(entries.indexInChunk(one) << ENTRY_BITS) + word]!;
    }
  }

  /** If the sort keys span less than 24 bits, extends them with the upper 24 bits of the next prefix word. */
  #refine(word: number, from: number, to: number): void {
    this.#findBounds(from, to);
    const lowest = bounds[0]!;
    if (bounds[1]! - lowest >= 0x1000000) return;
    const entries = this.#entries;
    for (let i = from; i < to; i++) {
      const one = this.#order[i]!;
      const next = entries.chunkOf(one).numbers[(entries.indexInChunk(one) << ENTRY_BITS) + word]!;
      this.#keys[i] = (this.#keys[i]! - lowest) * 0x1000000 + Math.floor(next / 0x1000000);
    }
  }

  #areInOrder(from: number, to: number): boolean {
    const keys = this.#keys;
    for (let i = from + 1; i < to; i++) if (keys[i]! < keys[i - 1]!) return false;
    return true;
  }

  /** Sorts each range of equal numbers, which overwrites only the numbers of that range. */
  #sortTies(word: number, from: number, to: number): void {
    for (let start = from; start < to;) {
      const end = this.#endOfTies(start, to);
      if (end - start > 1) this.sort(word, start, end);
      start = end;
    }
  }

  #endOfTies(start: number, to: number): number {
    const keys = this.#keys;
    let end = start + 1;
    while (end < to && keys[end] === keys[start]) end++;
    return end;
  }

  #isBefore(a: number, b: number): boolean {
    const entries = this.#entries;
    const x = entries.chunkOf(a).numbers;
    const y = entries.chunkOf(b).numbers;
    const i = entries.indexInChunk(a) << ENTRY_BITS;
    const j = entries.indexInChunk(b) << ENTRY_BITS;
    const order = x[i]! - y[j]! || x[i + 1]! - y[j + 1]! || x[i + 2]! - y[j + 2]!;
    return (order || this.#ties.compareRefs(entries.refAt(a), entries.refAt(b))) < 0;
  }

  #sortFew(from: number, to: number): void {
    const order = this.#order;
    for (let i = from + 1; i < to; i++) {
      const entry = order[i]!;
      let at = i;
      for (; at > from && this.#isBefore(entry, order[at - 1]!); at--) order[at] = order[at - 1]!;
      order[at] = entry;
    }
  }

  #insertionSort(from: number, to: number): void {
    const order = this.#order;
    const keys = this.#keys;
    for (let i = from + 1; i < to; i++) {
      const entry = order[i]!;
      const key = keys[i]!;
      let at = i;
      for (; at > from && keys[at - 1]! > key; at--) {
        order[at] = order[at - 1]!;
        keys[at] = keys[at - 1]!;
      }
      order[at] = entry;
      keys[at] = key;
    }
  }

  /** Sorts a range of `#keys`, and applies the same permutation to `#order`. */
  #sortNumbers(from: number, to: number): void {
    // Ascending keys are already sorted.
    if (this.#areInOrder(from, to)) return;
    if (to - from > INSERTION_MAX) this.#radixSort(from, to);
    else this.#insertionSort(from, to);
  }

  /** Quantizes the numbers to integers of `2 * bits` bits, radix-sorts those in two passes, then sorts the ties. */
  #radixSort(from: number, to: number): void {
    const bits = Math.min(DIGIT_BITS_MAX, 32 - Math.clz32(to - from));
    this.#findBounds(from, to);
    const lowest = bounds[0]!;
    // Turns the distance from the lowest number into two digits.
    const rate = ((1 << (2 * bits)) - 1) / (bounds[1]! - lowest);
    lowPlaces.fill(0, 0, 1 << bits);
    highPlaces.fill(0, 0, 1 << bits);
    this.#countDigits(from, to, bits, lowest, rate);
    toPlaces(lowPlaces, 1 << bits, from);
    toPlaces(highPlaces, 1 << bits, from);
    this.#sortByLowDigit(from, to, bits, lowest, rate);
    this.#sortByHighDigit(from, to);
    this.#keys.set(this.#nextKeys.subarray(from, to), from);
    this.#order.set(this.#nextOrder.subarray(from, to), from);
    this.#sortEqualDigits(from, to, lowest, rate);
  }

  #findBounds(from: number, to: number): void {
    let lowest = Infinity;
    let highest = 0;
    for (let i = from; i < to; i++) {
      const key = this.#keys[i]!;
      if (key < lowest) lowest = key;
      if (key > highest) highest = key;
    }
    bounds[0] = lowest;
    bounds[1] = highest;
  }

  #countDigits(from: number, to: number, bits: number, lowest: number, rate: number): void {
    const mask = (1 << bits) - 1;
    for (let i = from; i < to; i++) {
      const digits = ((this.#keys[i]! - lowest) * rate) | 0;
      lowPlaces[digits & mask]!++;
      highPlaces[digits >> bits]!++;
    }
  }

  #sortByLowDigit(from: number, to: number, bits: number, lowest: number, rate: number): void {
    const mask = (1 << bits) - 1;
    for (let i = from; i < to; i++) {
      const digits = ((this.#keys[i]! - lowest) * rate) | 0;
      const place = lowPlaces[digits & mask]!++;
      this.#highDigits[place] = digits >> bits;
      this.#places[place] = i;
    }
  }

  #sortByHighDigit(from: number, to: number): void {
    for (let i = from; i < to; i++) {
      const place = highPlaces[this.#highDigits[i]!]!++;
      const before = this.#places[i]!;
      this.#nextKeys[place] = this.#keys[before]!;
      this.#nextOrder[place] = this.#order[before]!;
    }
  }

  #sortEqualDigits(from: number, to: number, lowest: number, rate: number): void {
    for (let start = from; start < to;) {
      const end = this.#endOfEqualDigits(start, to, lowest, rate);
      if (end - start > 1) this.#sortNumbers(start, end);
      start = end;
    }
  }

  #endOfEqualDigits(start: number, to: number, lowest: number, rate: number): number {
    const digits = ((this.#keys[start]! - lowest) * rate) | 0;
    let end = start + 1;
    while (end < to && (((this.#keys[end]! - lowest) * rate) | 0) === digits) end++;
    return end;
  }
}

/** Converts bucket counts to the start position of each bucket (a prefix sum). */
function toPlaces(counts: Int32Array, values: number, first: number): void {
  let place = first;
  for (let i = 0; i < values; i++) {
    const count = counts[i]!;
    counts[i] = place;
    place += count;
  }
}

retainHiddenClass(new Sort(new EntryBuffer(), new Workspace(0), { compareRefs: () => 0, encodePrefix: () => {} }));
