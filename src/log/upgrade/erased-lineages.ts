// Up to memoir 0.13, an erasure in a cluster started a new lineage. These records let readers continue across it.
// They are separate from those of recoveries, because a node must not take the old lineage's files for its own. See
// src/corrections/erasure/README.md#erased-lineages.

import { binarySearch } from '../../platform/collections/binary-search.js';
import { isSameLog } from '../lineage.js';
import type { Position } from '../position.js';
import { recoveryEnds } from '../system-catalog/recoveries.js';
import { entriesUnder, type Sequences } from '../system-catalog/sequences.js';

const PREFIX = 'memoir.setting.erased-lineage.';

/** The length of a generated lineage. The old one can be any string that a program has chosen. */
const DIGITS = 32;

/** The newest batch of each lineage that an erasure has ended, in this log or in one that it was restored from. */
export function erasedEnds(sequences: Sequences): readonly Position[] {
  return entriesUnder(sequences, PREFIX).map(([name, offset]) => ({ lineage: name.slice(DIGITS + 1), offset }));
}

interface State {
  readonly log: { readonly lineage: string };
  readonly metadata: { readonly settings: Sequences };
}

/** The earlier lineages of a store that erasures have ended. */
export class ErasedLineages {
  readonly #state: State;
  #cached: { readonly lineage: string; readonly settings: Sequences; readonly ends: readonly Position[] } | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  /** The newest batch of each lineage, oldest first. */
  get #ends(): readonly Position[] {
    const { lineage } = this.#state.log;
    const { settings } = this.#state.metadata;
    if (this.#cached?.settings === settings && this.#cached.lineage === lineage) return this.#cached.ends;
    const ends = erasedEnds(settings)
      // A restored backup inherits the records, but its offsets may go on to name other batches.
      .filter((end) => isSameLog(end.lineage, lineage))
      .sort((a, b) => a.offset - b.offset);
    this.#cached = { lineage, settings, ends };
    return ends;
  }

  /** True if an erasure has ended the lineage of a batch, and the offset names the same batch in the current one. */
  has({ lineage, offset }: Position): boolean {
    const end = this.#ends.find((one) => one.lineage === lineage);
    if (end === undefined) return false;
    // A reader that has continued may save later offsets with the lineage that it began in. Only a later recovery can
    // have replaced those batches.
    const recoveries = recoveryEnds(this.#state.log.lineage, this.#state.metadata.settings);
    return recoveries.every((recovered) => recovered <= end.offset || offset <= recovered);
  }

  /** The lineage that the ids of a batch were made from before an erasure; undefined if no erasure has followed it. */
  idLineageOf(offset: number): string | undefined {
    const ends = this.#ends;
    return ends[binarySearch(0, ends.length, (i) => ends[i]!.offset >= offset)]?.lineage;
  }
}
