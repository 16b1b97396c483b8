import { LEAF_SIZE, LEAF_BITS, type LeafStorage } from './leaf-storage.js';
import { ENTRY_BITS, grown } from './entry-array.js';

/** Bits of a hint: with an entry's cell in its leaf, they fill 31 bits. */
export const HINT_BITS = 24;
// Not `**`: V8 treats its result as a heap number, and discards code optimized for small integers.
const HINT_MAX = (1 << HINT_BITS) - 1;
/** The lowest hint of the upper half. */
const HALF = 1 << (HINT_BITS - 1);

/** Numbers per key prefix. */
const WORDS = 3;

/** Numbers per scale, as a power of two. */
const SCALE_BITS = 3;
/**
 * Fields of a scale, after a key prefix: the highest value, the value where the hints of each half start, hints per
 * unit, and the kind. The kind is one plus the index of the prefix word that distinguishes the first entry from the
 * last, plus `HALVED` if two values of that word share the hints; it is 0 if all hints are 0.
 */
const HIGHEST = 3;
const LOWEST = 4;
const RATE = 5;
const KIND = 6;
const HALVED = 4;

/**
 * Search hints: each entry's key prefix, compressed to 24 bits within its leaf. If the hints of two entries differ,
 * their prefixes differ in the same direction; otherwise the prefixes must be compared. Hints are stored in the order
 * of the leaf, so that a search seldom reads an entry.
 *
 * A hint is the relative position of a prefix between the first and the last entry of the leaf, by the first word in
 * which these two differ, so it also tells where in the order to start searching. If that word has only their two
 * values in the leaf, as with keys whose first part is shared by many, each value gets half of the hints, and the next
 * word determines the position within the half. Prefixes outside the range get the lowest or highest hint.
 */
export class SearchHints {
  /** By leaf: its *scale*, which is a key prefix and the numbers to compute hints from. */
  #scales: Float64Array;

  constructor(leaves: number) {
    this.#scales = new Float64Array(leaves << SCALE_BITS);
  }

  get bytes(): number {
    return this.#scales.byteLength;
  }

  grow(leaves: number): void {
    this.#scales = grown(this.#scales, new Float64Array(leaves << SCALE_BITS));
  }

  /** The hint, in a leaf, of the key prefix at index `at`. */
  hintOf(leaf: number, numbers: Float64Array, at: number): number {
    const scales = this.#scales;
    const scale = leaf << SCALE_BITS;
    const kind = scales[scale + KIND]!;
    if (kind === 0) return 0;
    // One code path for all kinds of leaves: V8 discards compiled code at the first use of another one.
    const word = (kind & (HALVED - 1)) - 1;
    const first = numbers[at]! - scales[scale]!;
    const second = numbers[at + 1]! - scales[scale + 1]!;
    const before = (word > 0 ? first : 0) || (word > 1 ? second : 0);
    const outside = before < 0 ? 0 : HINT_MAX;
    if (before !== 0) return outside;
    const value = numbers[at + word]!;
    const after = numbers[at + Math.min(word + 1, WORDS - 1)]! - scales[scale + LOWEST]!;
    const next = word === WORDS - 1 ? 0 : after;
    const isHalved = kind >= HALVED;
    const isUpper = value > scales[scale + word]! && isHalved;
    const lowest = isUpper ? scales[scale + HIGHEST]! : scales[scale + word]!;
    const hint = hintAt(distance(value - lowest, next) * scales[scale + RATE]!, isHalved ? HALF - 1 : HINT_MAX);
    return (isUpper ? HALF : 0) + hint;
  }

  /** Computes the scale of a leaf from its entries, and stores their hints in its order. */
  rebuild(leaf: number, storage: LeafStorage, count: number): void {
    const { numbers } = storage.chunkOf(leaf);
    const order = storage.orderOf(leaf);
    const start = storage.startOf(leaf);
    this.#fit(leaf, numbers, order, start, count);
    for (let i = start; i < start + count; i++) {
      const cell = order[i]! & (LEAF_SIZE - 1);
      order[i] = (this.hintOf(leaf, numbers, (start + cell) << ENTRY_BITS) << LEAF_BITS) | cell;
    }
  }

  #fit(leaf: number, numbers: Float64Array, order: Int32Array, start: number, count: number): void {
    const first = (start + (order[start]! & (LEAF_SIZE - 1))) << ENTRY_BITS;
    const last = (start + (order[start + count - 1]! & (LEAF_SIZE - 1))) << ENTRY_BITS;
    let word = 0;
    while (word < WORDS - 1 && numbers[first + word] === numbers[last + word]) word++;
    const lowest = numbers[first + word]!;
    const highest = numbers[last + word]!;
    let halved = word < WORDS - 1;
    let low = Infinity;
    let high = -Infinity;
    for (let i = start; i < start + count && halved; i++) {
      const at = (start + (order[i]! & (LEAF_SIZE - 1))) << ENTRY_BITS;
      halved = numbers[at + word] === lowest || numbers[at + word] === highest;
      low = Math.min(low, numbers[at + word + 1]!);
      high = Math.max(high, numbers[at + word + 1]!);
    }
    const scales = this.#scales;
    const scale = leaf << SCALE_BITS;
    for (let i = 0; i < WORDS; i++) scales[scale + i] = numbers[first + i]!;
    scales[scale + HIGHEST] = highest;
    if (!halved) low = word === WORDS - 1 ? 0 : numbers[first + word + 1]!;
    const next = word === WORDS - 1 ? 0 : numbers[last + word + 1]! - low;
    const range = halved ? high - low : distance(highest - lowest, next);
    scales[scale + LOWEST] = low;
    scales[scale + RATE] = range === 0 ? 0 : (halved ? HALF - 1 : HINT_MAX) / range;
    scales[scale + KIND] = word + 1 + (halved ? HALVED : 0);
  }
}

/** The first index from `start` to `end` of an order whose hint is not below `hint`. */
export function lowerBound(order: Int32Array, start: number, end: number, hint: number): number {
  const least = hint << LEAF_BITS;
  // Hints are distributed about as evenly as the entries.
  let at = start + (((hint >>> 8) * (end - start)) >>> (HINT_BITS - 8));
  if (at < end && order[at]! < least) while (at < end && order[at]! < least) at++;
  else while (at > start && order[at - 1]! >= least) at--;
  return at;
}

/**
 * The first index from `start` to `end` of an order whose entry comes after a given one, or `end`. No hint may be above
 * `hint`, that of the given entry. If keys have a long common beginning, all entries of a leaf have equal hints and are
 * compared by their keys, which takes long: hence the binary search.
 *
 * @param isAfter tells whether the entry in a cell of the leaf, which has the same hint, comes after the given one
 */
export function upperBound(
  order: Int32Array,
  start: number,
  end: number,
  hint: number,
  isAfter: (cell: number) => boolean,
): number {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const packed = order[middle]!;
    if (packed >> LEAF_BITS < hint || !isAfter(packed & (LEAF_SIZE - 1))) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The distance between two prefixes, by one word and the next. The factor, a power of two, preserves the order. */
function distance(value: number, next: number): number {
  return value * 0x1000000000000 + next;
}

function hintAt(scaled: number, highest: number): number {
  return scaled <= 0 ? 0 : scaled >= highest ? highest : scaled | 0;
}
