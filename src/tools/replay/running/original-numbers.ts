// Later commands refer to rows by their original `nextId` values, so each replayed command gets its original numbers.
// If it needs more, it gets spare numbers, which are higher than any that the store has used.

import type { AnyBatch } from '../../../log/batch.js';
import { isReserved } from '../../../log/system-catalog/sequences.js';
import { TIMERS_SEQUENCE } from '../../../log/system-catalog/timers.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import type { OpenTransaction } from '../../../txn/transaction.js';

/** Spare timer numbers can be far above the store's, because a merge renumbers timers. */
const TIMERS_GAP = 1e9;

/** A sequence that is ahead in the fork, because it has issued spare numbers. */
interface Detour {
  /** The sequence's value in the store after the last replayed batch. */
  original: number;
  /** The spare numbers issued so far. The store may reach them later, and a second replay must not reissue them. */
  readonly spares: Set<number>;
}

/** Allocates sequence numbers during the replays of one fork. */
export class OriginalNumbers {
  /** The gap between the store's highest number and the first spare number. */
  gap = 0;
  readonly #detours = new Map<string, Detour>();
  /** The sequences of the store after the last replayed batch. */
  readonly #replayed: Map<string, number>;
  /** The last numbers allocated in the latest handler run, by sequence. */
  readonly #drawn = new Map<string, { original: number; highest: number }>();
  readonly #newest: () => ReadonlyMap<string, number>;

  /** @param newest returns the sequences at the head of the store */
  constructor(atOrigin: ReadonlyMap<string, number>, newest: () => ReadonlyMap<string, number>) {
    this.#replayed = new Map(atOrigin);
    this.#newest = newest;
  }

  /** Copies the state of another instance, to continue from it without modifying it. */
  adopt(other: OriginalNumbers): void {
    this.#replayed.clear();
    for (const [name, last] of other.#replayed) this.#replayed.set(name, last);
    for (const [name, { original, spares }] of other.#detours)
      this.#detours.set(name, { original, spares: new Set(spares) });
  }

  /** Finds a `nextId` sequence in which the batch took a number that the fork has already used. */
  usedByBoth({ sequences = {} }: AnyBatch, fork: ReadonlyMap<string, number>): string | undefined {
    return Object.keys(sequences).find((name) => {
      const last = this.#replayed.get(name) ?? 0;
      if (isReserved(name) || (fork.get(name) ?? 0) <= last) return false;
      const [firstOwn = last + 1] = this.#detours.get(name)?.spares ?? [];
      return firstOwn <= sequences[name]!;
    });
  }

  /** Returns a function that allocates the next number of a sequence, for one run of a batch's command. */
  drawer(tx: OpenTransaction, { sequences = {} }: AnyBatch): (name: string, atLeast?: number) => number {
    this.#drawn.clear();
    return (name, atLeast = 1) => {
      const stored = tx.storedSequences.get(name) ?? 0;
      const detour = this.#detours.get(name);
      const last = this.#drawn.getOrInsertComputed(name, () => ({
        original: detour?.original ?? stored,
        highest: stored,
      }));
      last.original = Math.max(last.original + 1, atLeast);
      let next = last.original;
      const gap = name === TIMERS_SEQUENCE ? TIMERS_GAP : this.gap;
      if (next > Number(getOwn(sequences, name) ?? 0) || detour?.spares.has(next) === true) {
        next = Math.max(next, last.highest + 1, (this.#newest().get(name) ?? 0) + gap + 1);
        this.#detours
          .getOrInsertComputed(name, () => ({ original: stored, spares: new Set<number>() }))
          .spares.add(next);
      }
      last.highest = Math.max(last.highest, next);
      tx.recordSequence(name, last.highest);
      return next;
    };
  }

  /** Finds a `nextId` sequence from which the batch and its replay both took numbers, but not equally many. */
  drawnOtherwise({ sequences = {} }: AnyBatch): string | undefined {
    for (const [name, { original }] of this.#drawn)
      if (!isReserved(name) && (getOwn(sequences, name) ?? original) !== original) return name;
    return undefined;
  }

  hasSpares(name: string): boolean {
    return this.#detours.has(name);
  }

  /** Call it after the fork has committed its counterpart of this batch. */
  advance({ sequences = {} }: AnyBatch, fork: ReadonlyMap<string, number>): void {
    for (const [name, last] of Object.entries(sequences)) this.#replayed.set(name, last);
    for (const [name, detour] of this.#detours) {
      detour.original = Math.max(detour.original, Number(getOwn(sequences, name) ?? 0));
      // The spare numbers were rolled back, or the store has passed them.
      if (detour.original >= (fork.get(name) ?? 0)) this.#detours.delete(name);
    }
  }
}
