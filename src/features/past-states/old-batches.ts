// The options `id` and `expect` can refer to batches that only a shared log has. They are checked before the body runs,
// so an attempt that misses such batches has done nothing.
//
// Invariants:
// - The batches after `since` are checked as they are read, and none of them is kept.
// - Nothing that was loaded before an erasure or a restore is used afterwards.

import type { StoreParts } from '../../core/store-parts.js';
import { tablesOf } from '../../engine/views/read-set.js';
import type { AnyBatch } from '../../log/batch.js';
import { erasedTables } from '../../log/erasure/erasure-batch.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { Abort } from '../../platform/async/abort.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import type { Steps } from '../../platform/async/steps.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { BatchLoader, QueryCheck } from '../../txn/batch-loader.js';
import { queryConflict } from '../../txn/expectation.js';
import { erasedQueryConflict } from '../../txn/metadata/erases.js';
import type { AnyTransactOptions } from '../../txn/transaction-runner.js';
import { Loading, missError, type Loader } from './loading.js';
import { SlicedRead } from './sliced-read.js';

type LoaderParts = StoreParts & { readonly settings: StoreParts['settings'] & { readonly machine?: unknown } };

type Load = (pacer: Pacer) => Steps<void>;

/** How far the check of a query has come. */
interface Search extends QueryCheck {
  /** The newest batch that was checked. */
  checked: number;
  conflict?: MemoirError | undefined;
}

/** False if transactions can read all retained batches, and for a state machine, which never waits for its log. */
export function canMissBatches({ settings, retained }: LoaderParts): boolean {
  return retained.archive?.isSync === false && settings.machine === undefined;
}

/** Undefined if a transaction with these unchecked options cannot miss a batch. */
export function oldBatchesOf(
  parts: LoaderParts,
  options: AnyTransactOptions | undefined,
  signal?: Abort,
): OldBatches | undefined {
  const refersToBatches = options?.id !== undefined || options?.expect !== undefined;
  return refersToBatches && canMissBatches(parts) ? new OldBatches(parts, signal) : undefined;
}

/** What was learned from old batches for the attempts of one transaction. */
export class OldBatches implements BatchLoader, Loader {
  readonly #parts: StoreParts;
  readonly #signal: Abort | undefined;
  /** The batch that was loaded for the transaction's id. */
  #batch: AnyBatch | undefined;
  /** By expectation. Undefined until the first search, which most transactions do not need. */
  #searches: Map<object, Search> | undefined;
  /** Identifies the history of the log at the first miss. */
  #stamp: HistoryStamp | undefined;
  #unpin: (() => void) | undefined;
  /** Loads what the running `attempt` has missed. */
  #missing: Load | undefined;
  /** The error of a load. The next attempt that misses batches fails with it. */
  #failure: MemoirError | undefined;

  constructor(parts: StoreParts, signal: Abort | undefined) {
    this.#parts = parts;
    this.#signal = signal;
  }

  attempt<A>(work: () => A): A | Loading {
    const { transactions } = this.#parts;
    transactions.nextBatchLoader = this;
    try {
      const result = work();
      if (this.#missing === undefined) return result;
      if (isThenable(result)) ignoreRejection(result);
    } catch (error) {
      if (this.#missing === undefined) throw error;
    } finally {
      transactions.nextBatchLoader = undefined;
    }
    const load = this.#missing;
    this.#missing = undefined;
    return new Loading(this.#loadOrFail(load));
  }

  /** Undefined only if the log does not have the batch. */
  find(offset: number): AnyBatch | undefined {
    const batch = this.#parts.committer.find(offset);
    if (batch !== undefined || !this.#isRetained(offset)) return batch;
    this.#dropIfOutdated();
    if (this.#batch?.offset === offset) return this.#batch;
    throw this.#miss((pacer) => this.#loadBatch(offset, pacer));
  }

  /**
   * A search keeps the reads of the attempt that began it. If the query reads something else later, then a batch has
   * changed what it had read, and that is a conflict either way.
   */
  checkUpTo(last: number, check: QueryCheck): void {
    this.#dropIfOutdated();
    const earlier = this.#searches?.get(check.expectation);
    if (earlier?.conflict !== undefined) throw earlier.conflict;
    if (earlier !== undefined && earlier.checked >= last) return;
    const search = earlier ?? { ...check, checked: check.since };
    (this.#searches ??= new Map()).set(check.expectation, search);
    throw this.#miss((pacer) => this.#search(search, pacer));
  }

  release(): void {
    this.#batch = this.#searches = this.#stamp = undefined;
    this.#unpin?.();
    this.#unpin = undefined;
  }

  #isRetained(offset: number): boolean {
    const { retained } = this.#parts;
    return offset >= retained.retainedFrom && offset <= retained.head;
  }

  /** Notes what must be loaded, and returns the error that ends the attempt. */
  #miss(load: Load): MemoirError {
    if (this.#failure !== undefined) return this.#failure;
    this.#stamp ??= this.#parts.retained.stamp();
    this.#missing = load;
    return missError('the batches that its options refer to');
  }

  async #loadOrFail(load: Load): Promise<void> {
    try {
      await new SlicedRead(this.#parts, this.#signal).run(load);
    } catch (error) {
      if (!(error instanceof MemoirError)) this.#failure = loadError(error);
      // After a restore, the next attempt finds out which batches it needs now.
      else if (error.code !== 'LineageChanged') this.#failure = error;
    }
  }

  *#loadBatch(offset: number, pacer: Pacer): Steps<void> {
    if (this.#isRetained(offset)) this.#batch = yield* this.#parts.retained.reader(pacer).at(offset);
  }

  *#search(search: Search, pacer: Pacer): Steps<void> {
    const { retained, retention } = this.#parts;
    if (this.#stamp?.isValid !== true) return;
    const { head } = retained;
    // If more batches were evicted since the last search, pin new ones, or a busy store could need searches for ever.
    if (search.checked > search.since)
      this.#unpin ??= retention.pinBatches('a transaction that checks `expect`', () => head + 1);
    const reader = retained.reader(pacer);
    while (search.checked < head && search.conflict === undefined) {
      const offset = search.checked + 1;
      search.conflict = conflictIn(reader.find?.(offset) ?? (yield* reader.at(offset)), search);
      search.checked = offset;
    }
  }

  /** Discards what was loaded before an erasure or a restore. */
  #dropIfOutdated(): void {
    if (this.#stamp?.isValid === false) this.release();
  }
}

function conflictIn(batch: AnyBatch, { reads, since }: QueryCheck): MemoirError | undefined {
  const change = reads.firstConflict(batch);
  if (change !== undefined) return queryConflict(change, batch, since);
  const table = erasedTables(batch).find((name) => tablesOf(reads.reads).includes(name));
  return table === undefined ? undefined : erasedQueryConflict({ table, offset: batch.offset }, since);
}

function loadError(cause: unknown): MemoirError {
  const message = `the old batches that \`id\` or \`expect\` refers to could not be loaded: ${messageOf(cause)}`;
  return new MemoirError('LogRefused', message, { cause });
}
