import type { RememberedId } from '../../log/batch.js';

/** Transaction ids with the offsets and times of their batches, in a quarter of the memory that objects take. */
export class PackedIds {
  /** All ids, one after the other. */
  readonly #text: string;
  /** Where each id ends in the text. */
  readonly #ends: AscendingNumbers;
  readonly #offsets: AscendingNumbers;
  readonly #times: AscendingNumbers;

  constructor(ids: readonly RememberedId[]) {
    // A joined string is flat, and has one byte per character if all of them are Latin-1.
    this.#text = ids.map(({ id }) => id).join('');
    let end = 0;
    this.#ends = new AscendingNumbers(ids.map(({ id }) => (end += id.length)));
    this.#offsets = new AscendingNumbers(ids.map(({ offset }) => offset));
    this.#times = new AscendingNumbers(ids.map(({ at }) => at));
  }

  get bytes(): number {
    return this.#text.length + this.#ends.bytes + this.#offsets.bytes + this.#times.bytes;
  }

  idAt(index: number): string {
    return this.#text.slice(index === 0 ? 0 : this.#ends.get(index - 1), this.#ends.get(index));
  }

  offsetAt(index: number): number {
    return this.#offsets.get(index);
  }

  get(index: number): RememberedId {
    return { id: this.idAt(index), offset: this.#offsets.get(index), at: this.#times.get(index) };
  }
}

/** Stored as the differences to the first number, in as few bytes as the largest one needs. */
class AscendingNumbers {
  readonly #first: number;
  readonly #differences: Uint16Array | Uint32Array | Float64Array;

  constructor(numbers: readonly number[]) {
    const first = numbers[0]!;
    const largest = numbers.at(-1)! - first;
    const Numbers = largest < 2 ** 16 ? Uint16Array : largest < 2 ** 32 ? Uint32Array : Float64Array;
    this.#first = first;
    this.#differences = new Numbers(numbers.map((number) => number - first));
  }

  get bytes(): number {
    return this.#differences.byteLength;
  }

  get(index: number): number {
    return this.#first + this.#differences[index]!;
  }
}
