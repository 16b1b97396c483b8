// A synchronous transaction cannot await reads from a shared log. So its caller makes an attempt, loads what was not in
// memory, and makes another. That is the events of a stream, or the batches that the options `id` and `expect` refer
// to. See src/txn/README.md#old-events.
//
// Invariants:
// - A read that misses events aborts its transaction, even if the body catches the error.
// - The batches after `since` are checked as they are read, and none of them is kept.
// - Nothing that was loaded before an erasure or a restore is used afterwards.

import type { StoreParts } from '../core/store-parts.js';
import { tablesOf } from '../engine/views/read-set.js';
import type { AnyBatch } from '../log/batch.js';
import { erasedTables } from '../log/erasure/erasure-batch.js';
import type { ScannedStream, StreamScan } from '../log/history/archive.js';
import type { HistoryStamp } from '../log/history/history-stamp.js';
import type { Abort } from '../platform/async/abort.js';
import { ignoreRejection, isThenable } from '../platform/async/promises.js';
import type { Steps } from '../platform/async/steps.js';
import { messageOf } from '../platform/error-message.js';
import { MemoirError, show, type ErrorFields } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import { queryConflict } from '../txn/expectation.js';
import { Loading, missError, type Loader, type QueryCheck } from '../txn/loader.js';
import { erasedQueryConflict } from '../txn/metadata/erases.js';
import type { AnyTransactOptions } from '../txn/transaction-runner.js';
import { PublicTransaction, type OpenTransaction } from '../txn/transaction.js';
import { SlicedRead } from './sliced-read.js';

type LoaderParts = StoreParts & { readonly settings: { readonly events: ReadonlyMap<string, unknown> } };

/** Data that an attempt needs, and that only the log has. */
interface Miss {
  /** Names the data in errors, in the plural. */
  readonly what: string;
  readonly fields?: ErrorFields;
  readonly load: (pacer: Pacer) => Steps<void>;
}

/** How far the check of a query has come. */
interface Search extends QueryCheck {
  /** The newest batch that was checked. */
  checked: number;
  conflict?: MemoirError | undefined;
}

const OLD_BATCHES = 'the old batches that `id` or `expect` refers to';

/**
 * False if transactions can read everything that the store retains.
 *
 * Otherwise, some callers cannot wait for the data that only a shared log has: a dry run, a transaction or an undo of a
 * fork, and a transaction with `sync: true`. They fail with `OffsetCompacted`, and a repeated `id` gets its batch
 * without the content. `transactAsync` and `run` can wait.
 */
export function canMissData({ retained }: StoreParts): boolean {
  return retained.archive?.isSync === false;
}

/** Undefined if a transaction with these unchecked options cannot miss any data. */
export function oldDataOf(parts: LoaderParts, options?: AnyTransactOptions, signal?: Abort): OldData | undefined {
  const readsPast = parts.settings.events.size > 0 || options?.id !== undefined || options?.expect !== undefined;
  return readsPast && canMissData(parts) ? new OldData(parts, signal) : undefined;
}

/**
 * Calls `work`, which begins one transaction or dry run, again whenever that has missed data. Other calls do not wait
 * for it. It returns a promise if the transaction can miss data.
 */
export function withOldData<A>(parts: LoaderParts, work: () => A): A | Promise<Awaited<A>> {
  const data = oldDataOf(parts);
  return data === undefined ? work() : untilLoaded(data, work);
}

async function untilLoaded<A>(data: OldData, work: () => A): Promise<Awaited<A>> {
  try {
    for (;;) {
      const result = data.attempt(work);
      if (!(result instanceof Loading)) return await result;
      await result.ended;
    }
  } finally {
    data.release();
  }
}

/** What was loaded from the log for the attempts of one transaction. */
export class OldData implements Loader {
  /** The error of a load. The next attempt that misses data fails with it. */
  failure: MemoirError | undefined;
  readonly #parts: StoreParts;
  readonly #signal: Abort | undefined;
  /** Undefined until the first load, which most transactions do not need. */
  #streams: Map<string, ScannedStream> | undefined;
  /** An estimate of the memory of `#streams`. */
  #bytes = 0;
  /** The batch that was loaded for the transaction's id. */
  #batch: AnyBatch | undefined;
  /** By expectation. Undefined until the first search. */
  #searches: Map<object, Search> | undefined;
  /** Identifies the history of the log from which the data were loaded. */
  #stamp: HistoryStamp | undefined;
  #unpin: (() => void) | undefined;
  /** What the running `attempt` has missed. */
  #missing: Miss | undefined;

  constructor(parts: StoreParts, signal: Abort | undefined) {
    this.#parts = parts;
    this.#signal = signal;
  }

  /** Calls `work`, which begins one transaction or dry run before it returns. If that misses data, loads them. */
  attempt<A>(work: () => A): A | Loading {
    const { transactions } = this.#parts;
    transactions.nextLoader = this;
    try {
      const result = work();
      if (this.#missing === undefined) return result;
      if (isThenable(result)) ignoreRejection(result);
    } catch (error) {
      if (this.#missing === undefined) throw error;
    } finally {
      transactions.nextLoader = undefined;
    }
    const miss = this.#missing;
    this.#missing = undefined;
    return new Loading(this.#loadOrFail(miss));
  }

  /** Only for the transaction of `attempt`. */
  scanOf(tx: OpenTransaction, stream: string): StreamScan {
    return this.#scanOf(tx, stream, (miss) => this.#noteMiss(miss));
  }

  /**
   * Gives `tx` the loaded events, for a caller that calls `load` itself. If `tx` needs more, it adds their stream to
   * `missing`, and fails with `Aborted`.
   */
  provide(tx: object, missing: Set<string>): void {
    PublicTransaction.openOf(tx as PublicTransaction, 'indirect').streamLoader = {
      scanOf: (open, stream) =>
        this.#scanOf(open, stream, ({ what, fields }) => {
          missing.add(stream);
          return missError(what, fields);
        }),
    };
  }

  /**
   * @param onSize gets an estimate of the memory of all loaded events while it grows, and can throw to end the load
   * @throws (rejects) `WaitAborted`, `LineageChanged`, and the errors of the log
   */
  load(stream: string, signal: Abort | undefined, onSize?: (bytes: number) => void): Promise<void> {
    return new SlicedRead(this.#parts, signal).run((pacer) => this.#loadStream(stream, pacer, onSize));
  }

  /** Undefined only if the log does not have the batch. */
  find(offset: number): AnyBatch | undefined {
    const batch = this.#parts.committer.find(offset);
    if (batch !== undefined || !this.#isRetained(offset)) return batch;
    this.#keepCurrent();
    if (this.#batch?.offset === offset) return this.#batch;
    throw this.#noteMiss({ what: OLD_BATCHES, load: (pacer) => this.#loadBatch(offset, pacer) });
  }

  /**
   * A search keeps the reads of the attempt that began it. If the query reads something else later, then a batch has
   * changed what it had read, and that is a conflict either way.
   */
  checkUpTo(last: number, check: QueryCheck): void {
    this.#keepCurrent();
    const earlier = this.#searches?.get(check.expectation);
    if (earlier?.conflict !== undefined) throw earlier.conflict;
    if (earlier !== undefined && earlier.checked >= last) return;
    const search = earlier ?? { ...check, checked: check.since };
    (this.#searches ??= new Map()).set(check.expectation, search);
    throw this.#noteMiss({ what: OLD_BATCHES, load: (pacer) => this.#search(search, pacer) });
  }

  release(): void {
    this.#streams = this.#batch = this.#searches = this.#stamp = undefined;
    this.#bytes = 0;
    this.#unpin?.();
    this.#unpin = undefined;
  }

  /** Notes what must be loaded, and returns the error that ends the attempt. */
  #noteMiss(miss: Miss): MemoirError {
    if (this.failure !== undefined) return this.failure;
    this.#missing = miss;
    return missError(miss.what, miss.fields);
  }

  async #loadOrFail({ what, fields, load }: Miss): Promise<void> {
    try {
      await new SlicedRead(this.#parts, this.#signal).run(load);
    } catch (cause) {
      if (!(cause instanceof MemoirError)) {
        const message = `${what} could not be loaded: ${messageOf(cause)}`;
        this.failure = new MemoirError('LogRefused', message, { ...fields, cause });
      } else if (cause.code !== 'LineageChanged') this.failure = cause;
      // After a restore, the next attempt finds out which data it needs now.
    }
  }

  #scanOf(tx: OpenTransaction, stream: string, noteMiss: (miss: Miss) => MemoirError): StreamScan {
    if (this.#streams !== undefined) this.#keepCurrent();
    const onMissing = (): never => {
      // A body can return its stream, or go on reading after it has caught the error.
      tx.assertOpen();
      tx.lacksEvents = true;
      const what = `the old events of the stream ${show(stream)}`;
      throw tx.abortWith(noteMiss({ what, fields: { stream }, load: (pacer) => this.#loadStream(stream, pacer) }));
    };
    return { found: this.#streams?.get(stream), onMissing };
  }

  *#loadStream(name: string, pacer: Pacer, onSize?: (bytes: number) => void): Steps<void> {
    this.#keepCurrent();
    const earlier = this.#streams?.get(name);
    if (earlier !== undefined) this.#pinNewBatches();
    const others = this.#bytes - (earlier?.bytes ?? 0);
    const found = yield* this.#parts.retained.archive!.scanStream(name, pacer, (bytes) => onSize?.(others + bytes));
    (this.#streams ??= new Map()).set(name, found);
    this.#bytes = others + found.bytes;
    onSize?.(this.#bytes);
  }

  *#loadBatch(offset: number, pacer: Pacer): Steps<void> {
    if (this.#isRetained(offset)) this.#batch = yield* this.#parts.retained.reader(pacer).at(offset);
  }

  *#search(search: Search, pacer: Pacer): Steps<void> {
    const { retained } = this.#parts;
    if (this.#stamp?.isValid !== true) return;
    const { head } = retained;
    if (search.checked > search.since) this.#pinNewBatches();
    const reader = retained.reader(pacer);
    while (search.checked < head && search.conflict === undefined) {
      const offset = search.checked + 1;
      search.conflict = conflictIn(reader.find?.(offset) ?? (yield* reader.at(offset)), search);
      search.checked = offset;
    }
  }

  /** Call it if more batches were evicted since the last load. Otherwise a busy store could need loads for ever. */
  #pinNewBatches(): void {
    const { retained, retention } = this.#parts;
    const next = retained.head + 1;
    this.#unpin ??= retention.pinBatches('a transaction that loads old events or batches', () => next);
  }

  #isRetained(offset: number): boolean {
    const { retained } = this.#parts;
    return offset >= retained.retainedFrom && offset <= retained.head;
  }

  /** Discards what was loaded before an erasure or a restore. */
  #keepCurrent(): void {
    if (this.#stamp?.isValid === false) this.release();
    this.#stamp ??= this.#parts.retained.stamp();
  }
}

function conflictIn(batch: AnyBatch, { reads, since }: QueryCheck): MemoirError | undefined {
  const change = reads.firstConflict(batch);
  if (change !== undefined) return queryConflict(change, batch, since);
  const table = erasedTables(batch).find((name) => tablesOf(reads.reads).includes(name));
  return table === undefined ? undefined : erasedQueryConflict({ table, offset: batch.offset }, since);
}
