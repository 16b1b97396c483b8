import { show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import { hashStringKey } from '../../engine/indexes/key-hash.js';

/** At least this many ids are remembered, and at most twice as many. */
const GENERATION_SIZE = 10_000;

/** What a transaction reads: the log, and the pending batches of its own process. */
interface Source {
  readonly log: { readonly head: number };
  readonly committer: { readonly head: number; readonly reverts: number };
}

interface EmptyRun {
  /** A second hash of the id. */
  readonly check: number;
  /** `committer.reverts` at the time, if batches were pending. After a revert, a rerun is expected: no warning. */
  readonly reverts: number | undefined;
}

/**
 * The ids of recent transactions that changed nothing, to warn if one of them writes when it comes again. These ids are
 * not in the log, so other processes do not know them. Only hashes are kept, so that an erasure has nothing to remove
 * here.
 */
export class UnrecordedIds {
  readonly #source: Source;
  readonly #warn: Warn;
  #newer = new Map<number, EmptyRun>();
  #older: Map<number, EmptyRun> | undefined;

  constructor(source: Source, warn: Warn) {
    this.#source = source;
    this.#warn = warn;
  }

  /** Call for a transaction that has changed nothing. */
  add(id: string): void {
    if (this.#newer.size === GENERATION_SIZE) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    const { log, committer } = this.#source;
    const reverts = committer.head > log.head ? committer.reverts : undefined;
    this.#newer.set(hashStringKey(id), { check: checkOf(id), reverts });
  }

  /** Call if the outcome of a run is discarded, so that the next run causes no warning. */
  forget(id: unknown): void {
    if (typeof id === 'string') for (const runs of [this.#newer, this.#older]) runs?.delete(hashStringKey(id));
  }

  /** Call for a transaction that has written. */
  warnIfKnown(id: string, offset: number): void {
    if (this.#newer.size === 0) return;
    const hash = hashStringKey(id);
    const run = this.#newer.get(hash) ?? this.#older?.get(hash);
    if (run === undefined || run.check !== checkOf(id)) return;
    if (run.reverts !== undefined && run.reverts !== this.#source.committer.reverts) return;
    this.#warn(
      'IdNotRecorded',
      { id, offset },
      () =>
        `the transaction with the id ${show(id)} has run again and written batch ${offset}, because its first run ` +
        'changed nothing and was not recorded: pass `evenEmpty: true` to run it once, or `evenEmpty: false` if it ' +
        'may run again',
    );
  }
}

function checkOf(id: string): number {
  return hashStringKey(`#${id}`);
}
