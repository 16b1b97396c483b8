import { isCompacted, lineageChangedError } from '../log/position.js';
import type { HistoryStamp } from '../log/history/history-stamp.js';
import { unlessAborted, type Abort } from '../platform/async/abort.js';
import { MemoirError, show } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import { TimeSlice } from '../platform/scheduling/time-slices.js';
import { platform } from '../platform/platform.js';
import { checked, runSteps, type Steps } from '../platform/async/steps.js';
import type { StoreParts } from '../core/store-parts.js';

/** Aborts a read attempt whose batches an erasure has rewritten. */
class Outdated extends Error {}

export function readAbortedError(): MemoirError {
  return new MemoirError('WaitAborted', 'the read was aborted by its signal');
}

/** The `catchUp` of a shared log. The read's signal ends only the wait for `sync`. */
export function catchUpWith(sync: () => Promise<void>): (pacer: Pacer) => Promise<void> {
  return ({ signal }) => unlessAborted(sync(), signal, readAbortedError);
}

interface TimingParts extends Pick<StoreParts, 'transactions'> {
  readonly settings: StoreParts['settings'] & { readonly machine?: { readonly isHosted?: boolean } | undefined };
}

/**
 * True if a read of the past must be asynchronous, also without a signal. Replicated commands are the exception: a
 * stored entry must keep its outcome, and its handler may have read the past through its node's store.
 */
export function isPastAsync({ settings, transactions }: TimingParts): boolean {
  const isReplicated = transactions.isRunning && (settings.machine?.isHosted === true || settings.rules.version < 1);
  return settings.hasAsyncPast && !isReplicated;
}

interface SlicedReadParts extends StoreParts {
  /** The full store adds the verifier after some of the features that read the past. */
  readonly verifier?: { whenIdle(): Promise<void> };
}

/** Reads the past in time slices, while the store is written to. */
export class SlicedRead {
  readonly pacer: Pacer;
  readonly #parts: SlicedReadParts;
  readonly #signal: Abort | undefined;
  readonly #lineage: string;
  readonly #start: HistoryStamp;
  /** Set if a body has started the read, which may then ask for a batch that is still pending. */
  readonly #earlierCommits: Promise<void> | undefined;

  constructor(parts: SlicedReadParts, signal: Abort | undefined) {
    if (signal !== undefined && typeof (signal as Partial<Abort> | null)?.aborted !== 'boolean')
      throw new MemoirError('OptionInvalid', `signal must be an AbortSignal, got ${show(signal)}`, { path: 'signal' });
    parts.liveQueries.refuseUntrackedRead();
    this.pacer = Object.assign(new TimeSlice(platform), { signal });
    this.#parts = parts;
    this.#signal = signal;
    this.#lineage = parts.log.lineage;
    this.#start = parts.log.stamp();
    this.#earlierCommits = parts.bodyReads.whenSettled();
  }

  /**
   * Runs work to its end. It begins again after an erasure, so that its result has no erased values, and if it finds
   * that the log has removed batches that it was going to read. If the store refuses a projection whose rows it is
   * verifying, as after a restore, the work waits for the verification and begins again.
   *
   * @throws (rejects) `WaitAborted`; `LineageChanged` if the store is restored to other content
   */
  run<A>(work: (pacer: Pacer) => Steps<A>): Promise<A> {
    return runSteps(this.steps(work));
  }

  /** The work as steps, for a caller that runs them itself. */
  *steps<A>(work: (pacer: Pacer) => Steps<A>): Steps<A> {
    const { retained, logKind, verifier } = this.#parts;
    const progress = logKind.progress?.();
    if (this.#earlierCommits !== undefined) yield this.#earlierCommits;
    let hasAwaitedVerifier = false;
    for (;;) {
      if (progress?.isOutdated === true) yield progress.whenRebuilt(this.#signal);
      this.#check();
      const stamp = retained.stamp();
      const floor = retained.archive?.floor;
      try {
        return yield* checked(work(this.pacer), () => {
          this.#check();
          if (!stamp.isValid) throw new Outdated();
        });
      } catch (error) {
        // Wait before checking the stamp: an erasure or a restore changes the log before the store learns of it.
        if (error instanceof MemoirError && error.code !== 'WaitAborted') yield logKind.stored?.().whenStable();
        const isOvertaken = isCompacted(error) && retained.archive?.floor !== floor;
        if (!stamp.isValid || isOvertaken) continue;
        // A refusal can outlast the verification, for example if another process must repair the rows.
        if (!isUnverified(error) || verifier === undefined || hasAwaitedVerifier) throw error;
        hasAwaitedVerifier = true;
        yield unlessAborted(verifier.whenIdle(), this.#signal, readAbortedError);
      }
    }
  }

  #check(): void {
    const { log } = this.#parts;
    if (this.#signal?.aborted === true) throw readAbortedError();
    if (this.#start.hasDiverged) throw lineageChangedError(log, this.#lineage);
  }
}

function isUnverified(error: unknown): boolean {
  return error instanceof MemoirError && error.reason === 'FoldChanged';
}
