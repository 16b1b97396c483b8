/** Each entry has four numbers: three for its key prefix, then the version at which it was added. */
export const ENTRY_BITS = 2;
/** Index of that version among an entry's numbers. */
export const ADDED = 3;

/** Placeholders for arrays that are allocated on first use. Even an empty typed array takes 200 bytes. */
export const NO_FLOATS = new Float64Array(0);
export const NO_INTS = new Int32Array(0);

/**
 * Index entries: the key prefix, the version at which the entry was added, and its ref. Typed arrays leave the garbage
 * collector nothing to trace. An entry's numbers are adjacent, to share a cache line and to move as one block.
 */
export class EntryArray {
  /** Four per entry. */
  numbers: Float64Array;
  refs: Int32Array;

  constructor(capacity: number) {
    this.numbers = capacity === 0 ? NO_FLOATS : new Float64Array(capacity << ENTRY_BITS);
    this.refs = capacity === 0 ? NO_INTS : new Int32Array(capacity);
  }

  get capacity(): number {
    return this.refs.length;
  }

  get bytes(): number {
    return this.numbers.byteLength + this.refs.byteLength;
  }

  addedAt(at: number): number {
    return this.numbers[(at << ENTRY_BITS) + ADDED]!;
  }

  grow(capacity: number): void {
    this.numbers = grown(this.numbers, new Float64Array(capacity << ENTRY_BITS));
    this.refs = grown(this.refs, new Int32Array(capacity));
  }

  set(at: number, prefix: Float64Array, ref: number, added: number): void {
    const { numbers } = this;
    const first = at << ENTRY_BITS;
    numbers[first] = prefix[0]!;
    numbers[first + 1] = prefix[1]!;
    numbers[first + 2] = prefix[2]!;
    numbers[first + ADDED] = added;
    this.refs[at] = ref;
  }

  copy(from: EntryArray, at: number, to: number): void {
    this.copyAs(from.refs[at]!, from, at, to);
  }

  /** Copies an entry with a given ref. A caller that knows the entry's own ref saves reading it. */
  copyAs(ref: number, from: EntryArray, at: number, to: number): void {
    copyNumbers(from.numbers, at << ENTRY_BITS, this.numbers, to << ENTRY_BITS);
    this.refs[to] = ref;
  }
}

/** Compares the key prefixes of two entries. */
export function compareEntryPrefixes(a: EntryArray, aAt: number, b: EntryArray, bAt: number): number {
  // Returns small integers, since a difference of large numbers would be allocated at each call.
  for (let i = aAt << ENTRY_BITS, j = bAt << ENTRY_BITS, end = i + ADDED; i < end; i++, j++)
    if (a.numbers[i] !== b.numbers[j]) return a.numbers[i]! < b.numbers[j]! ? -1 : 1;
  return 0;
}

function copyNumbers(from: Float64Array, at: number, into: Float64Array, to: number): void {
  into[to] = from[at]!;
  into[to + 1] = from[at + 1]!;
  into[to + 2] = from[at + 2]!;
  into[to + ADDED] = from[at + ADDED]!;
}

/** Copies the elements to a longer array, and returns that. */
export function grown<A extends Float64Array | Int32Array | Uint16Array | Uint8Array>(from: A, to: A): A {
  to.set(from);
  return to;
}
