import { binarySearch } from '../../platform/collections/binary-search.js';

/** Dropped entries take room at the start of the arrays until there are this many. */
const TRIMMED_MIN = 4096;

/** V8's memory overhead for a batch, in bytes. */
const BATCH_BYTES = 322;

/** Overhead is counted in steps of at least this many bytes, so that small batches need no entry for it. */
const OVERHEAD_STEP = 4096;

/** The engine's version after each batch of the log, by offset, and the size of the batches between two offsets. */
export class VersionByOffset {
  #base = 0;
  /** The version after each batch. The entry of `#base` is at `#start`. */
  #versions: number[] = [];
  /** The total size of all batches up to and including each one. */
  #bytes: number[] = [];
  /** An entry for each batch at which another `OVERHEAD_STEP` accumulated, with the overhead counted before it. */
  #overheadSteps: { readonly offset: number; readonly before: number }[] = [];
  #countedOverhead = 0;
  #uncountedOverhead = 0;
  #totalMemory = 0;
  #start = 0;

  constructor(version: number, base = 0) {
    this.reset(version, base);
  }

  reset(version: number, base: number): void {
    this.#base = base;
    this.#versions = [version];
    this.#bytes = [0];
    this.#overheadSteps = [];
    this.#countedOverhead = this.#uncountedOverhead = this.#totalMemory = 0;
    this.#start = 0;
  }

  /** The oldest known offset. */
  get base(): number {
    return this.#base;
  }

  get head(): number {
    return this.#base + this.#versions.length - 1 - this.#start;
  }

  /** The memory of all batches since the last reset, including trimmed ones. */
  get totalMemory(): number {
    return this.#totalMemory;
  }

  /** The memory of the batches from an offset on. */
  memoryFrom(offset: number): number {
    const steps = this.#overheadSteps;
    const step = steps[binarySearch(0, steps.length, (i) => steps[i]!.offset >= offset)];
    const overhead = step === undefined ? 0 : this.#countedOverhead - step.before;
    return BATCH_BYTES * (this.head + 1 - offset) + this.bytesBetween(offset - 1, this.head) + overhead;
  }

  /** Records a new batch. @param bytes the size of its rows and events, which is what limits count */
  push(version: number, bytes: number, overheadBytes = 0): void {
    this.#totalMemory += BATCH_BYTES + bytes + overheadBytes;
    this.#bytes.push(this.#bytes.at(-1)! + bytes);
    this.#versions.push(version);
    this.#uncountedOverhead += overheadBytes;
    if (this.#uncountedOverhead < OVERHEAD_STEP) return;
    this.#overheadSteps.push({ offset: this.head, before: this.#countedOverhead });
    this.#countedOverhead += this.#uncountedOverhead;
    this.#uncountedOverhead = 0;
  }

  at(offset: number): number {
    return this.#versions[this.#start + offset - this.#base]!;
  }

  /** Bytes of the batches after one offset, up to and including another. */
  bytesBetween(after: number, upTo: number): number {
    return this.#bytes[this.#start + upTo - this.#base]! - this.#bytes[this.#start + after - this.#base]!;
  }

  /** The batch that wrote at a version: the first offset whose version is not smaller. */
  offsetOf(version: number): number {
    let low = this.#start;
    let high = this.#versions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#versions[middle]! < version) low = middle + 1;
      else high = middle;
    }
    return this.#base + low - this.#start;
  }

  trim(base: number): void {
    this.#start += Math.max(0, base - this.#base);
    this.#base = Math.max(base, this.#base);
    if (this.#start < TRIMMED_MIN || this.#start * 2 < this.#versions.length) return;
    this.#versions = this.#versions.slice(this.#start);
    this.#bytes = this.#bytes.slice(this.#start);
    this.#overheadSteps = this.#overheadSteps.filter(({ offset }) => offset > this.#base);
    this.#start = 0;
  }
}
