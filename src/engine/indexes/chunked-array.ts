const CHUNK_BITS = 13;
const CHUNK_SIZE = 1 << CHUNK_BITS;

/**
 * A sparse array in chunks, of which only the first one grows. A plain array that is full copies all elements to a
 * larger one: with a million rows, this delayed a commit and left large unused arrays to the garbage collector.
 */
export class ChunkedArray<A> {
  // Created like the other chunks, so that V8 has one class for all.
  #chunks: (A | undefined)[][] = [blankArray(1)];
  #length = 0;

  /** One more than the highest index ever set. */
  get length(): number {
    return this.#length;
  }

  /** The value at an index below the length. */
  at(i: number): A | undefined {
    return this.#chunks[i >> CHUNK_BITS]![i & (CHUNK_SIZE - 1)];
  }

  /** Sets a value; skipped indexes are undefined. */
  set(i: number, value: A | undefined): void {
    if (i >= this.#length) this.#extend(i + 1);
    this.#chunks[i >> CHUNK_BITS]![i & (CHUNK_SIZE - 1)] = value;
  }

  /**
   * Reads the values at `count` indexes. The loop is unrolled four times, so that more cache misses overlap. It avoids
   * destructuring, which would add instructions.
   */
  read(indexes: Int32Array, count: number, into: (A | undefined)[]): void {
    const chunks = this.#chunks;
    let i = 0;
    for (; i + 4 <= count; i += 4) {
      const a = indexes[i]!;
      const b = indexes[i + 1]!;
      const c = indexes[i + 2]!;
      const d = indexes[i + 3]!;
      const first = chunks[a >> CHUNK_BITS]![a & (CHUNK_SIZE - 1)];
      const second = chunks[b >> CHUNK_BITS]![b & (CHUNK_SIZE - 1)];
      const third = chunks[c >> CHUNK_BITS]![c & (CHUNK_SIZE - 1)];
      const fourth = chunks[d >> CHUNK_BITS]![d & (CHUNK_SIZE - 1)];
      into[i] = first;
      into[i + 1] = second;
      into[i + 2] = third;
      into[i + 3] = fourth;
    }
    for (; i < count; i++) into[i] = this.at(indexes[i]!);
  }

  copyFrom(other: ChunkedArray<A>): void {
    this.#chunks = other.#chunks.map((chunk) => chunk.slice());
    this.#length = other.#length;
  }

  *entries(): Generator<readonly [i: number, value: A | undefined]> {
    for (let i = 0; i < this.#length; i++) yield [i, this.at(i)];
  }

  #extend(length: number): void {
    const first = this.#chunks[0]!;
    while (first.length < Math.min(length, CHUNK_SIZE)) first.push(undefined);
    while (this.#chunks.length << CHUNK_BITS < length) this.#chunks.push(blankArray(CHUNK_SIZE));
    this.#length = length;
  }
}

/** An array of undefined. `Array.from({ length })` takes twenty times as long: 0.4 ms for 8,192 elements. */
export function blankArray(length: number): undefined[] {
  // oxlint-disable-next-line unicorn/no-new-array
  return new Array<undefined>(length).fill(undefined);
}
