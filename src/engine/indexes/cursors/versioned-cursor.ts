import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Key } from '../../../codecs/keys/key.js';
import type { EntryPosition } from '../tree/leaf-storage.js';

const none = new Float64Array(0);

/** Receives the rows of a scan, by position. */
export interface ScanOutput {
  readonly rows: Row[];
  /** The slot of each row that must still be fetched; −1 if `rows` has it already. */
  readonly slots: Int32Array;
  /** The full key of each row, if needed. */
  readonly keys: Key[] | undefined;
}

/** A cursor over a range of entries in key order, in one direction, that returns those visible to a version. */
export abstract class VersionedCursor {
  /** The key prefix of the next entry, visible or not: three numbers from `prefixStart` on. */
  prefixes: Float64Array = none;
  prefixStart = 0;
  ended = false;
  protected readonly step: 1 | -1;
  /** The leaf, the index of the next entry in it, and the index at which to stop. */
  protected leaf = 0;
  protected at = 0;
  protected stop = 0;
  #lastLeaf = 0;
  #lastStop = 0;

  constructor(reverse: boolean) {
    this.step = reverse ? -1 : 1;
  }

  /** The full key of the next entry, visible or not. */
  abstract get key(): Key;

  /**
   * Writes visible entries to `into`, from position `from` up to `to`, as long as they come before the next entry of
   * `other`; returns the next position. Visible or not, the next entry of `other` counts. Each call examines a limited
   * number of entries and may return none: a cursor without visible entries should not be read far beyond the merge.
   */
  abstract take(other: VersionedCursor | undefined, into: ScanOutput, from: number, to: number): number;

  protected abstract countOf(leaf: number): number;

  protected abstract open(leaf: number): void;

  /** The index in `prefixes` at which an entry's prefix begins. */
  protected abstract prefixStartOf(at: number): number;

  /** Sets the range from `low` up to but not including `high`; a reverse cursor starts with the last entry. */
  protected begin(low: EntryPosition, high: EntryPosition): void {
    this.ended = low.leaf > high.leaf || (low.leaf === high.leaf && low.at >= high.at);
    if (this.ended) return;
    // Uses the end of a leaf instead of the beginning of the next one, which may not exist.
    const leaf = high.at === 0 ? high.leaf - 1 : high.leaf;
    const end = high.at === 0 ? this.countOf(leaf) : high.at;
    this.#lastLeaf = this.step > 0 ? leaf : low.leaf;
    this.#lastStop = this.step > 0 ? end : low.at - 1;
    if (this.step > 0) this.#enter(low.leaf, low.at);
    else this.#enter(leaf, end - 1);
  }

  /** Moves to an entry of this leaf, or to the next leaf. */
  protected advanceTo(at: number): void {
    if (at !== this.stop) {
      this.at = at;
      this.prefixStart = this.prefixStartOf(at);
    } else if (this.leaf === this.#lastLeaf) this.ended = true;
    else {
      const next = this.leaf + this.step;
      this.#enter(next, this.step > 0 ? 0 : this.countOf(next) - 1);
    }
  }

  #enter(leaf: number, at: number): void {
    this.leaf = leaf;
    this.at = at;
    this.stop = leaf === this.#lastLeaf ? this.#lastStop : this.step > 0 ? this.countOf(leaf) : -1;
    this.open(leaf);
    this.prefixStart = this.prefixStartOf(at);
  }
}
