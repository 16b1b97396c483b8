import { ByteWriter } from '../bytes/byte-writer.js';
import { writeCanonical } from './canonical-bytes.js';
import { withUnknownFields } from './unknown-fields.js';
import { BLOCK_BYTES, hash128Into } from '../bytes/hash128.js';

type Row = Readonly<Record<string, unknown>>;

const labels = new Map<string, string>();

/** The label of a table's rows. Cached, because V8 would flatten a newly concatenated string for every row. */
export function tableLabel(name: string): string {
  let label = labels.get(name);
  if (label === undefined) {
    label = `table ${name}`;
    labels.set(name, label);
  }
  return label;
}

/**
 * A hash of the whole state, by which replicas compare theirs: the sum, modulo 2^128, of the hashes of all rows and
 * other entries. A sum does not depend on order and can be updated incrementally as the state changes.
 */
export class StateHash {
  /** Little-endian words. */
  readonly #sum = new Uint32Array(4);
  readonly #hash = new Uint32Array(4);
  readonly #bytes = new ByteWriter();
  /** The label at the beginning of `#bytes`, and where it ends: consecutive entries mostly have the same. */
  #label = '';
  #start = 0;

  /** Adds a table's row or another entry; `label` names its table or kind. */
  add(label: string, value: unknown): void {
    this.#update(label, value, 1);
  }

  /**
   * Begins an entry whose value the caller appends in its canonical encoding (see `writeCanonical`). Nothing else may
   * be added before `end`.
   */
  begin(label: string): ByteWriter {
    const to = this.#bytes;
    if (label !== this.#label) {
      to.at = 0;
      to.string(label);
      this.#label = label;
      this.#start = to.at;
    }
    to.at = this.#start;
    return to;
  }

  /** Adds the entry that was begun. */
  end(sign: 1 | -1 = 1): void {
    this.#bytes.reserve(BLOCK_BYTES);
    const { view, at } = this.#bytes;
    hash128Into(view, at, this.#hash);
    this.#addHash(sign);
  }

  remove(label: string, value: unknown): void {
    this.#update(label, value, -1);
  }

  addAll(other: StateHash): void {
    this.#hash.set(other.#sum);
    this.#addHash(1);
  }

  /** Returns `digest` minus this hash, which is the hash of the entries that only `digest` covers. */
  complementIn(digest: Uint8Array): StateHash {
    const others = new StateHash();
    const words = new DataView(digest.buffer, digest.byteOffset);
    for (let i = 0; i < 4; i++) others.#sum[i] = words.getUint32(4 * i, true);
    others.#hash.set(this.#sum);
    others.#addHash(-1);
    return others;
  }

  /** The hash as 16 bytes, little-endian. */
  digest(): Uint8Array {
    return StateHash.bytesOf(this.#sum);
  }

  /** Copies the hash as four words, which `bytesOf` converts to bytes. */
  copyTo(words: Uint32Array, at: number): void {
    words.set(this.#sum, at);
  }

  static bytesOf(words: Uint32Array): Uint8Array {
    const bytes = new Uint8Array(16);
    for (const [i, word] of words.entries()) {
      for (let j = 0; j < 4; j++) bytes[4 * i + j] = (word >>> (8 * j)) & 0xff;
    }
    return bytes;
  }

  #update(label: string, value: unknown, sign: 1 | -1): void {
    const to = this.begin(label);
    writeCanonical(typeof value === 'object' && value !== null ? withUnknownFields(value as Row) : value, to);
    this.end(sign);
  }

  #addHash(sign: 1 | -1): void {
    const sums = this.#sum;
    const hash = this.#hash;
    // To subtract a number, add its bitwise complement and 1. Integers of 32 bits are faster than floating point.
    const flipped = sign === 1 ? 0 : -1;
    let carry = sign === 1 ? 0 : 1;
    for (let i = 0; i < 4; i++) {
      const a = sums[i]! | 0;
      const b = hash[i]! ^ flipped;
      const sum = (a + b + carry) | 0;
      sums[i] = sum;
      carry = ((a & b) | ((a | b) & ~sum)) >>> 31;
    }
  }
}
