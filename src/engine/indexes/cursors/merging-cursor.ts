import { compareKeys } from '../../../codecs/keys/key.js';
import { comparePrefix } from '../tree/key-prefix.js';
import type { ScanOutput, VersionedCursor } from './versioned-cursor.js';

/** Merges cursors by key. */
export class MergingCursor {
  readonly #reverse: boolean;
  /** The cursors that have not ended, ordered by their next key. */
  readonly #cursors: VersionedCursor[] = [];

  constructor(reverse: boolean) {
    this.#reverse = reverse;
  }

  add(cursor: VersionedCursor): void {
    if (cursor.ended) return;
    const cursors = this.#cursors;
    let at = cursors.push(cursor) - 1;
    for (; at > 0 && this.#isBefore(cursor, cursors[at - 1]!); at--) cursors[at] = cursors[at - 1]!;
    cursors[at] = cursor;
  }

  /** Writes visible entries to `into`, from position `from` up to `to`; returns the next position. */
  take(into: ScanOutput, from: number, to: number): number {
    const cursors = this.#cursors;
    let taken = from;
    while (taken < to && cursors.length > 0) {
      taken = cursors[0]!.take(cursors[1], into, taken, to);
      this.#reorder();
    }
    return taken;
  }

  /** Moves the first cursor to its position by its next key. */
  #reorder(): void {
    const cursors = this.#cursors;
    const cursor = cursors[0]!;
    if (cursor.ended) {
      cursors.shift();
      return;
    }
    for (let i = 1; i < cursors.length && this.#isBefore(cursors[i]!, cursor); i++) {
      cursors[i - 1] = cursors[i]!;
      cursors[i] = cursor;
    }
  }

  #isBefore(a: VersionedCursor, b: VersionedCursor): boolean {
    const { prefixes, prefixStart } = b;
    const order = comparePrefix(
      a.prefixes,
      a.prefixStart,
      prefixes[prefixStart]!,
      prefixes[prefixStart + 1]!,
      prefixes[prefixStart + 2]!,
    );
    const exact = order || compareKeys(a.key, b.key);
    return this.#reverse ? exact > 0 : exact < 0;
  }
}
