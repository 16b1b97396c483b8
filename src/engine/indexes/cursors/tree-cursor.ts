import { retainHiddenClass } from '../../../platform/runtime/v8-hidden-classes.js';
import type { Key } from '../../../codecs/keys/key.js';
import { commonParts, type RangeBound, type KeyInterval } from '../../../codecs/keys/key-range.js';
import type { EntryPosition } from '../tree/leaf-storage.js';
import { OrderedTree } from '../tree/ordered-tree.js';

/** A cursor over a range of an index tree, in one direction, for versions that see every entry of it. */
export class TreeCursor {
  readonly #tree: OrderedTree;
  readonly #reverse: boolean;
  readonly #at: EntryPosition = { leaf: 0, at: 0 };
  readonly #end: EntryPosition = { leaf: 0, at: 0 };
  ended = false;

  constructor(tree: OrderedTree, reverse: boolean) {
    this.#tree = tree;
    this.#reverse = reverse;
  }

  get position(): Readonly<EntryPosition> {
    return this.#at;
  }

  get ref(): number {
    return this.#tree.refAt(this.#at);
  }

  /** Moves to the first entry of a range, or to the first one after the key `last`. */
  seek(interval: KeyInterval, last: Key | undefined): void {
    const { low, high } = interval;
    const from: RangeBound = this.#reverse ? high : low;
    const start = commonParts(interval);
    this.#tree.seek(
      last === undefined ? from : { parts: last, side: this.#reverse ? -1 : 1, isPrefix: false },
      this.#at,
      start,
    );
    this.#tree.seek(this.#reverse ? low : high, this.#end, start);
    this.#updateEnded();
  }

  /** Writes up to `max` entries to `refs` and returns their number. */
  take(refs: Int32Array, max: number): number {
    let taken = 0;
    if (this.#reverse) for (; taken < max && !this.ended; this.step()) refs[taken++] = this.ref;
    else {
      taken = this.#tree.leaves.take(this.#at, this.#end, refs, max);
      this.#updateEnded();
    }
    return taken;
  }

  /** For a forward cursor: moves past up to `max` entries of the current leaf, and returns their number. */
  skipInLeaf(max: number): number {
    const { leaves } = this.#tree;
    const { leaf, at } = this.#at;
    const count = Math.min(max, (leaf === this.#end.leaf ? this.#end.at : leaves.countOf(leaf)) - at);
    this.#at.at += count;
    leaves.skipLeafEnd(this.#at);
    this.#updateEnded();
    return count;
  }

  step(): void {
    if (!this.#reverse) this.#tree.next(this.#at);
    this.#updateEnded();
  }

  /** A reverse cursor's position is first set after the next entry, then moved to it. */
  #updateEnded(): void {
    const { leaf, at } = this.#at;
    const beyond = leaf > this.#end.leaf || (leaf === this.#end.leaf && at >= this.#end.at);
    if (!this.#reverse) this.ended = beyond;
    else
      this.ended = !beyond || (leaf === this.#end.leaf && at === this.#end.at) || !this.#tree.leaves.previous(this.#at);
  }
}

const tree = new OrderedTree({ fullKey: () => [], encodePrefix: () => {} });
retainHiddenClass(new TreeCursor(tree, false));
