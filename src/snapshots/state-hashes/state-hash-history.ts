import { tableLabel, StateHash } from '../../codecs/values/state-hash.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Log } from '../../log/log.js';

/** 32-bit words per hash. */
const WORDS = 4;
/** The minimum capacity, in hashes. */
const CAPACITY_MIN = 64;

/**
 * The state hash at the head and at each older offset that is still readable, updated with each batch. A changed row is
 * hashed twice. A transaction id is hashed when it is added and when it is forgotten. Each offset takes 16 bytes.
 */
export class StateHashHistory {
  /** Hashes below the floor of this log are dropped, unless `keepFrom` covers them. */
  log: Pick<Log, 'floor'> | undefined;
  #current = new StateHash();
  /** The hash at each offset from `#base` on. */
  #words = new Uint32Array(WORDS * CAPACITY_MIN);
  #base = 0;
  #head = 0;
  #kept: { readonly from: number; readonly batches: number } | undefined;

  constructor() {
    this.#store();
  }

  get bytes(): number {
    return this.#words.byteLength;
  }

  /** Starts over with the hash of the state at an offset. */
  reset(hash: StateHash, offset: number): void {
    this.#current = hash;
    this.#kept = undefined;
    this.#base = this.#head = offset;
    this.#store();
  }

  /** Keeps the hashes around the batches from an offset on, while they are among the newest `batches`. */
  keepFrom(from: number, batches: number): void {
    this.#kept = { from, batches };
  }

  /** The oldest batch that `keepFrom` covers; Infinity if there is none. */
  get keptFloor(): number {
    return this.#kept === undefined ? Infinity : Math.max(this.#kept.from, this.#head + 1 - this.#kept.batches);
  }

  /** Drops the hashes of earlier states, against which a guess of an erased value could be tested. */
  forgetPast(): void {
    this.reset(this.#current, this.#head);
  }

  /** Replaces a value of the state by another; undefined stands for none. */
  replace(of: string, before: unknown, after: unknown): void {
    if (before !== undefined) this.#current.remove(of, before);
    if (after !== undefined) this.#current.add(of, after);
  }

  /** Applies the row changes of a batch, and stores the hash at its offset. */
  apply({ offset, changes }: AnyBatch): void {
    for (const { table, before, after } of changes) this.replace(tableLabel(table), before, after);
    this.#head = offset;
    const floor = Math.min((this.log?.floor ?? Infinity) - 1, this.keptFloor - 1, offset);
    if ((offset - this.#base + 1) * WORDS > this.#words.length) this.#dropBefore(Math.max(floor, this.#base));
    this.#store();
  }

  /** The hash at the head. */
  digest(): Uint8Array {
    return this.#current.digest();
  }

  /** The first 32 bits of the hash at the head. */
  get firstWord(): number {
    return this.#words[WORDS * (this.#head - this.#base)]!;
  }

  /** The hash of the state after a batch, in hexadecimal; undefined if it is not stored. */
  at(offset: number): string | undefined {
    const words = this.wordsAt(offset);
    return words && StateHash.bytesOf(words).toHex();
  }

  /** Like `at`, as little-endian words. The caller must not modify them. */
  wordsAt(offset: number): Uint32Array | undefined {
    if (offset < this.#base || offset > this.#head) return undefined;
    const first = WORDS * (offset - this.#base);
    return this.#words.subarray(first, first + WORDS);
  }

  #store(): void {
    this.#current.copyTo(this.#words, WORDS * (this.#head - this.#base));
  }

  /** Drops the hashes before an offset. The others then fill at most half of the capacity. */
  #dropBefore(floor: number): void {
    const kept = this.#words.subarray(WORDS * (floor - this.#base), WORDS * (this.#head - this.#base));
    this.#words = new Uint32Array(Math.max(WORDS * CAPACITY_MIN, 2 * kept.length));
    this.#words.set(kept);
    this.#base = floor;
  }
}
