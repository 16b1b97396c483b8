import type { ScannedStream } from '../../log/history/archive.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { ignoreRejection } from '../../platform/async/promises.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import type { Position } from '../../log/position.js';
import type { ErasuresSince } from '../../log/erasure/erasures.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { HeadConfirmation } from '../../txn/commit/log-sharing.js';
import { NO_OPTIONS, type AnyTransactOptions, type BatchLabels } from '../../txn/transaction-runner.js';
import type { OpenTransaction, PublicTransaction } from '../../txn/transaction.js';
import { Loading } from '../../txn/loader.js';
import { oldDataOf, type OldData } from '../../history/old-data.js';
import type { PastStateParts } from '../../history/past-states-feature.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { AsyncFacade } from './async-facade.js';
import { resolveOptions, type AsyncOptions } from './async-options.js';
import { erasedReads } from './erased-reads.js';
import { OpenAsyncTransaction, type OpenAsyncParts } from './open-async-transaction.js';
import { abortedError, OpenTransactions } from './open-transactions.js';
import { OutsideCalls } from './outside-calls.js';
import type { ReadCheck } from './read-check.js';
import type { ReadConflict } from './read-conflict.js';

export type AsyncTransactionParts = OpenAsyncParts & PastStateParts;

export type AnyAsyncBody = (tx: AsyncFacade) => unknown;

/** A call of `transactAsync`. */
interface Call {
  readonly body: AnyAsyncBody;
  readonly options: AsyncOptions;
  /** The number of batches that `nextId` has appended. */
  taken: number;
  /** The erasures since the call began. The call's `meta` must not reintroduce the erased values. */
  readonly erased: ErasuresSince;
  readonly scanned: Map<string, ScannedStream>;
  /** Undefined unless `id` or `expect` may refer to batches that only a shared log has. */
  readonly oldData: OldData | undefined;
  /** Undefined unless the log has many writers. */
  readonly confirmation: HeadConfirmation | undefined;
}

type Outcome = { readonly conflict: ReadConflict } | { readonly conflict?: undefined; readonly committed: unknown };

/** The longest wait before a body runs again, unless `retry.firstMs` is longer. */
const WAIT_MAX_MS = 1000;

/** How long the conflict check runs before it yields to the event loop, in ms. */
const CHECK_SLICE_MS = 5;

/**
 * Runs async transaction bodies with optimistic concurrency control. A body reads the state as of its start, and its
 * writes are buffered. Afterwards, its reads are checked against the batches committed meanwhile. If none conflicts, a
 * synchronous transaction applies the writes; otherwise, the body runs again.
 *
 * With many writers, an outcome without a batch first waits until the head of the log is confirmed. The reads are then
 * checked again, so the body runs again only if the missing batches have changed what it read.
 */
export class AsyncTransactionRunner {
  readonly #outsideCalls: OutsideCalls;
  readonly #parts: AsyncTransactionParts;
  readonly #writer: StoreWriter;
  readonly #open: OpenTransactions;

  constructor(parts: AsyncTransactionParts, writer: StoreWriter) {
    this.#writer = writer;
    this.#parts = parts;
    this.#open = new OpenTransactions(parts);
    this.#outsideCalls = new OutsideCalls(parts.settings);
    parts.bodyReads.outside = this.#outsideCalls;
  }

  /** Implements `transactAsync`. */
  async run(body: AnyAsyncBody, given: unknown): Promise<unknown> {
    if (typeof body !== 'function')
      throw new MemoirError('OptionInvalid', `the body of a transaction must be a function, got ${show(body)}`);
    const options = resolveOptions(given, this.#parts.settings.pinnedBytesMax);
    const erased = this.#parts.erasures.fromNow();
    const call: Call = {
      body,
      options,
      taken: 0,
      erased,
      scanned: new Map(),
      oldData: oldDataOf(this.#parts, options.commit, options.signal),
      confirmation: this.#writer.beginCall?.(),
    };
    try {
      return await this.#retryConflicts(call);
    } finally {
      call.oldData?.release();
    }
  }

  async #retryConflicts(call: Call): Promise<unknown> {
    const { options } = call;
    const { times, firstMs } = options.retry;
    for (let runs = 1; ; runs++) {
      const outcome = await this.#attemptWithOldEvents(call);
      if (outcome.conflict === undefined) return outcome.committed;
      if (runs > times) throw outOfRuns(outcome.conflict, runs);
      const backoff: Backoff = { firstMs, maxMs: Math.max(firstMs, WAIT_MAX_MS), jitter: 'full' };
      await platform.wait(backoffMs(backoff, runs - 1), options.signal);
    }
  }

  /** Runs the body again after reading old events for it. That is no conflict, and does not count as a retry. */
  async #attemptWithOldEvents(call: Call): Promise<Outcome> {
    for (;;) {
      const outcome = await settled(this.#attempt(call));
      const name = outcome.conflict?.missingStream;
      if (name === undefined) return outcome;
      const { signal } = call.options;
      const check = (): void => {
        if (signal?.aborted === true) throw abortedError(signal);
      };
      const pacer = new TimeSlice(platform, { check });
      const read = new SlicedRead(this.#parts, undefined);
      call.scanned.set(name, await read.run(() => this.#parts.retained.archive!.scanStream(name, pacer)));
    }
  }

  /** Runs the body once, and commits what it has written unless something that it has read has changed. */
  async #attempt(call: Call): Promise<Outcome> {
    const { transactions } = this.#parts;
    const { confirmation, options } = call;
    const { signal, commit } = options;
    this.#writer.checkWritable();
    if (signal?.aborted === true) throw abortedError(signal);
    // Validate `at` first, so that an invalid time does not expire any rows.
    if (commit.at !== undefined) transactions.prepare({ ...commit, expect: undefined });
    this.#deleteExpired(call);
    let labels: (BatchLabels & { readonly isRepeated: boolean }) | Loading;
    try {
      labels = withLoader(call, () => transactions.prepare(commitOptions(call)));
    } catch (error) {
      if (commit.expect === undefined || confirmation === undefined || confirmation.isDone) throw error;
      await confirmation.request();
      if (confirmation.failure !== undefined) throw error;
      return this.#attempt(call);
    }
    if (labels instanceof Loading) return labels.ended.then(() => this.#attempt(call));
    return labels.isRepeated ? this.#repeated(call, labels) : this.#runBody(call, labels);
  }

  /** Call it right after `prepare`, which has loaded the batch if that was needed. */
  #repeated(call: Call, { id }: BatchLabels): Outcome {
    return { committed: withLoader(call, () => this.#writer.transactOnce(() => undefined, { id })) };
  }

  async #runBody(call: Call, labels: BatchLabels): Promise<Outcome> {
    const { committer, classes } = this.#parts;
    const tx = new OpenAsyncTransaction({
      parts: this.#parts,
      id: labels.id,
      meta: labels.meta,
      at: call.options.at,
      scanned: call.scanned,
      takeId: (...given) => this.#takeId(call, ...given),
    });
    const received = call.confirmation?.isDone === false ? this.#receivedBatches() : undefined;
    const stopWatching = this.#open.add(tx, call.options);
    try {
      const body = (): unknown => call.body(new (classes.subclassOf(AsyncFacade))(tx));
      const result = await tx.run(() => this.#outsideCalls.watch(body));
      // The process may have been paused while the body waited.
      const renewal = this.#writer.claim?.renewal();
      if (renewal !== undefined) await tx.run(() => renewal);
      return await this.#commit(call, tx, labels, result);
    } catch (error) {
      if (tx.conflict !== undefined) return { conflict: tx.conflict };
      if (error === tx.failure) throw error;
      const newer = received === undefined ? undefined : await this.#replaceStaleError(call, tx, received);
      if (newer !== undefined) return newer;
      // As with `transact`, the caller gets an error once the batches that the body may have read are in the log.
      await committer.waitForPending(false);
      throw error;
    } finally {
      stopWatching();
      tx.end();
    }
  }

  async #commit(call: Call, tx: OpenAsyncTransaction, labels: BatchLabels, result: unknown): Promise<Outcome> {
    const { committer, expirer } = this.#parts;
    const check = tx.check();
    let slice: TimeSlice | undefined;
    let conflict: ReadConflict | undefined;
    while (tx.failure === undefined && conflict === undefined && !check.isDone) {
      slice ??= new TimeSlice(platform, { ms: CHECK_SLICE_MS });
      conflict = check.step();
      if (slice.isDue()) await slice.pause();
    }
    // From here to the commit there is no `await`, so that no other transaction can run.
    this.#deleteExpired(call);
    if (tx.failure !== undefined) throw tx.failure;
    conflict ??= this.#finishCheck(tx, check);
    if (conflict !== undefined) return { conflict };
    // Check the reads for expired rows that could not be deleted: no batch reveals that they have expired.
    const guard = expirer.guard(Infinity);
    if (guard !== undefined) for (const { index, interval } of tx.readSet.reads()) guard.add(index, interval);
    const repeat = (target: PublicTransaction): unknown => {
      tx.repeat(target);
      return result;
    };
    const last = commitOptions(call, labels);
    const { head } = committer;
    const committed = expirer.pauseDuring(() => withLoader(call, () => this.#writer.transactOnce(repeat, last)));
    if (committed instanceof Loading) {
      // Batches that `expect` needs have left the memory while the body ran.
      await tx.run(() => committed.ended);
      return this.#commit(call, tx, labels, result);
    }
    const { confirmation } = call;
    if (confirmation?.isDone !== false || committer.head > head || !dependsOnState(call, tx)) return { committed };

    const unconfirmed = committed as Promise<unknown>;
    ignoreRejection(unconfirmed);
    await tx.run(() => confirmation.request());
    const { failure } = confirmation;
    if (failure !== undefined) return { committed: unconfirmed.then(() => Promise.reject(failure)) };
    return this.#commit(call, tx, labels, result);
  }

  #finishCheck(tx: OpenAsyncTransaction, check: ReadCheck): ReadConflict | undefined {
    let conflict: ReadConflict | undefined;
    while (conflict === undefined && !check.isDone) conflict = check.step();
    return conflict ?? check.last() ?? erasedReads(this.#parts, tx);
  }

  /**
   * Confirms the head after a body has thrown. Returns undefined if its error stands.
   *
   * @param received the result of `#receivedBatches` when the body began
   */
  async #replaceStaleError(call: Call, tx: OpenAsyncTransaction, received: number): Promise<Outcome | undefined> {
    if (!dependsOnState(call, tx)) return undefined;
    await call.confirmation!.request();
    if (tx.conflict !== undefined) return { conflict: tx.conflict };
    if (tx.failure !== undefined || this.#receivedBatches() === received) return undefined;
    const labels = withLoader(call, () => this.#parts.transactions.prepare(call.options.commit));
    if (labels instanceof Loading) return labels.ended.then(() => this.#replaceStaleError(call, tx, received));
    if (labels.isRepeated) return this.#repeated(call, labels);
    const conflict = this.#finishCheck(tx, tx.check());
    return conflict && { conflict };
  }

  /** A count that changes whenever a batch of another process is applied. */
  #receivedBatches(): number {
    const { log, committer } = this.#parts;
    return log.head - committer.counts.batches;
  }

  #deleteExpired({ options }: Call): void {
    const { transactions, expirer } = this.#parts;
    if (expirer.isActive) transactions.clock.datedAt(options.at, () => expirer.deleteDue());
  }

  /** Commits a sequence's next number in a separate batch, so that it cannot be issued again after a crash. */
  #takeId(call: Call, name: string, options: unknown): number {
    const { transactions } = this.#parts;
    this.#writer.checkWritable();
    this.#writer.checkSequences?.();
    let id = 0;
    const take = (tx: OpenTransaction): readonly [] => {
      id = tx.nextId(name, options);
      return [];
    };
    transactions.clock.datedAt(call.options.at, () => transactions.append(take, {}));
    call.taken++;
    return id;
  }
}

/** Calls `work`, which checks the options of the call once. */
function withLoader<A>({ oldData }: Call, work: () => A): A | Loading {
  return oldData === undefined ? work() : oldData.attempt(work);
}

/** @param labels the result of `prepare`, if it has been called */
function commitOptions({ options: { commit }, taken, erased }: Call, labels?: BatchLabels): AnyTransactOptions {
  if (commit === NO_OPTIONS) return commit;
  const options = { ...commit, expect: afterOwnBatches(commit.expect, taken) };
  return labels
    ? { ...options, id: labels.id, meta: erased().reduce((left, one) => one.meta(left), labels.meta) }
    : options;
}

function dependsOnState({ options: { commit } }: Call, tx: OpenAsyncTransaction): boolean {
  return tx.hasUsedState || commit.id !== undefined || commit.expect !== undefined;
}

/**
 * Waits for the commit. Returns a conflict if another process appended first, even if the body threw an error: the body
 * may have read batches that were then reverted.
 */
async function settled(attempt: Promise<Outcome>): Promise<Outcome> {
  try {
    const outcome = await attempt;
    return outcome.conflict === undefined ? { committed: await outcome.committed } : outcome;
  } catch (error) {
    if (!(error instanceof LogMoved)) throw error;
    return { conflict: { what: 'another process has written to the log', fields: {} } };
  }
}

/**
 * Advances the `expect` option by the number of batches that this call's `nextId` has appended, so that only other
 * transactions' batches fail the expectation.
 */
function afterOwnBatches(expect: unknown, taken: number): unknown {
  if (taken === 0) return expect;
  if (typeof expect === 'number') return expect + taken;
  if (Array.isArray(expect)) return expect.map((one) => afterOwnBatches(one, taken));
  const { lineage, offset } = (expect ?? {}) as Partial<Position>;
  return offset === undefined ? expect : { lineage, offset: offset + taken };
}

function outOfRuns({ what, fields }: ReadConflict, runs: number): MemoirError {
  return new MemoirError(
    'Conflict',
    `what the body had read changed before its commit, in ${runs === 1 ? 'its only run' : `each of ${runs} runs`}; ` +
      `last, ${what}. Read less, await less, or raise retry.times`,
    { ...fields, isRetryable: true },
  );
}
