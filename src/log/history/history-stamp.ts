/** Counts how often history has changed other than by an append. */
export interface HistoryChanges {
  /** Each restore, and each other replacement of the state. */
  restores: number;
  /** The restores that changed the lineage or went back, so that an offset may now hold another batch. */
  discontinuities: number;
  /** Changes with each erasure. In a log, it does so when the erasure begins, and when the old values are gone. */
  erasures: number;
}

/**
 * Detects whether history was rewritten since a read. Code that holds batches, rows or results across an `await` takes
 * a stamp before reading, and checks it after each `await`. Use `isValid` unless the causes need different handling.
 * Appends and retention leave a stamp valid.
 */
export class HistoryStamp {
  readonly #now: Readonly<HistoryChanges>;
  readonly #then: HistoryChanges;
  readonly #stored: { readonly version: number } | undefined;
  readonly #version: number | undefined;

  /** @param stored a log outside the process, whose version also changes before the store knows the cause */
  constructor(changes: Readonly<HistoryChanges>, stored?: { readonly version: number }) {
    this.#now = changes;
    this.#then = { restores: changes.restores, discontinuities: changes.discontinuities, erasures: changes.erasures };
    this.#stored = stored;
    this.#version = stored?.version;
  }

  get isValid(): boolean {
    return !this.wasRestored && !this.wasErased && this.#stored?.version === this.#version;
  }

  /** True after an erasure: the data read earlier may contain erased values. */
  get wasErased(): boolean {
    return this.#now.erasures !== this.#then.erasures;
  }

  /** True after a restore: the state has changed, and no batches describe the change. */
  get wasRestored(): boolean {
    return this.#now.restores !== this.#then.restores;
  }

  /** A restore has done more than skip ahead: offsets may belong to other batches now. */
  get hasDiverged(): boolean {
    return this.#now.discontinuities !== this.#then.discontinuities;
  }
}
