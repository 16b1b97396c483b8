// A synchronous transaction cannot await reads from a shared log. So its caller runs the transaction, loads any events
// that were not in memory, and reruns it. See docs/design/transactions.md#old-events.
//
// Invariants:
// - A read that misses events aborts its transaction, even if the body catches the error.
// - Events that were loaded before an erasure or a restore are not read afterwards.

import type { StoreParts } from '../../core/store-parts.js';
import type { ScannedStream, StreamScan } from '../../log/history/archive.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { Abort } from '../../platform/async/abort.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import type { Steps } from '../../platform/async/steps.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { PublicTransaction, type OpenTransaction, type StreamLoader } from '../../txn/transaction.js';
import { Loading, missError, type Loader } from '../past-states/loading.js';
import { SlicedRead } from '../past-states/sliced-read.js';
import type { EventSettings } from './events-feature.js';

type LoaderParts = StoreParts & { readonly settings: Pick<EventSettings, 'events'> };

/** False if transactions can read all events that the store retains. */
export function canMissEvents({ settings, retained }: LoaderParts): boolean {
  return settings.events.size > 0 && retained.archive?.isSync === false;
}

export function oldEventsOf(parts: LoaderParts): OldEvents | undefined {
  return canMissEvents(parts) ? new OldEvents(parts) : undefined;
}

/**
 * Calls `work`, which begins one transaction or dry run, again whenever that has missed events. Other calls do not wait
 * for it. It returns a promise if the store can miss events.
 */
export function withOldEvents<A>(parts: LoaderParts, work: () => A): A | Promise<Awaited<A>> {
  const events = oldEventsOf(parts);
  return events === undefined ? work() : untilLoaded(events, work);
}

async function untilLoaded<A>(events: OldEvents, work: () => A): Promise<Awaited<A>> {
  try {
    for (;;) {
      const result = events.attempt(work);
      if (!(result instanceof Loading)) return await result;
      await result.ended;
    }
  } finally {
    events.release();
  }
}

/** The old events that were loaded from the log for the attempts of one transaction. */
export class OldEvents implements StreamLoader, Loader {
  #bytes = 0;
  readonly #parts: LoaderParts;
  /** Undefined until the first load, which most transactions do not need. */
  #streams: Map<string, ScannedStream> | undefined;
  /** Identifies the history of the log from which the streams were loaded. */
  #stamp: HistoryStamp | undefined;
  #unpin: (() => void) | undefined;
  /** The stream that the running `attempt` has missed. */
  #missing: string | undefined;
  /** The error of a load of `attempt`. The next attempt that misses events fails with it. */
  #failure: MemoirError | undefined;

  constructor(parts: LoaderParts) {
    this.#parts = parts;
  }

  /** Calls `work`, which begins one transaction or dry run before it returns. If that misses events, loads them. */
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
    const stream = this.#missing;
    this.#missing = undefined;
    return new Loading(this.#loadOrFail(stream));
  }

  /** Only for the transaction of `attempt`. */
  scanOf(tx: OpenTransaction, stream: string): StreamScan {
    return this.#scanOf(tx, stream, () => {
      if (this.#failure === undefined) this.#missing = stream;
    });
  }

  /**
   * Gives `tx` the loaded events, for a caller that calls `load` itself. If `tx` needs more, it adds their stream to
   * `missing`, and fails with `Aborted`.
   */
  provide(tx: object, missing: Set<string>): void {
    PublicTransaction.openOf(tx as PublicTransaction, 'indirect').streamLoader = {
      scanOf: (open, stream) => this.#scanOf(open, stream, () => void missing.add(stream)),
    };
  }

  /**
   * @param onSize gets an estimate of the memory of all loaded events while it grows, and can throw to end the load
   * @throws (rejects) `WaitAborted`, `LineageChanged`, and the errors of the log
   */
  load(stream: string, signal: Abort | undefined, onSize: (bytes: number) => void): Promise<void> {
    return new SlicedRead(this.#parts, signal).run((pacer) => this.#load(stream, pacer, onSize));
  }

  release(): void {
    this.#streams = this.#stamp = undefined;
    this.#bytes = 0;
    this.#unpin?.();
    this.#unpin = undefined;
  }

  #scanOf(tx: OpenTransaction, stream: string, noteMissing: () => void): StreamScan {
    this.#dropIfOutdated();
    const onMissing = (): never => {
      // A body can return its stream, or go on reading after it has caught the error.
      tx.assertOpen();
      noteMissing();
      tx.lacksEvents = true;
      throw tx.abortWith(this.#failure ?? missError(`the old events of the stream ${show(stream)}`, { stream }));
    };
    return { found: this.#streams?.get(stream), onMissing };
  }

  async #loadOrFail(stream: string): Promise<void> {
    try {
      await this.load(stream, undefined, () => undefined);
    } catch (error) {
      if (!(error instanceof MemoirError)) this.#failure = loadError(stream, error);
      // After a restore, the body runs again, to find out which events it needs now.
      else if (error.code !== 'LineageChanged') this.#failure = error;
    }
  }

  *#load(name: string, pacer: Pacer, onSize: (bytes: number) => void): Steps<void> {
    const { retained, retention } = this.#parts;
    this.#dropIfOutdated();
    this.#stamp ??= retained.stamp();
    const earlier = this.#streams?.get(name);
    if (earlier !== undefined) {
      // More events were evicted since the last load. Pin new batches, or a busy stream could need loads for ever.
      const next = retained.head + 1;
      this.#unpin ??= retention.pinBatches('a command that loads events', () => next);
    }
    const others = this.#bytes - (earlier?.bytes ?? 0);
    const found = yield* retained.archive!.scanStream(name, pacer, (bytes) => onSize(others + bytes));
    (this.#streams ??= new Map()).set(name, found);
    this.#bytes = others + found.bytes;
    onSize(this.#bytes);
  }

  /** Discards the loaded events after an erasure or a restore. */
  #dropIfOutdated(): void {
    if (this.#stamp?.isValid === false) this.release();
  }
}

function loadError(stream: string, cause: unknown): MemoirError {
  const message = `the old events of the stream ${show(stream)} could not be loaded: ${messageOf(cause)}`;
  return new MemoirError('LogRefused', message, { stream, cause });
}
