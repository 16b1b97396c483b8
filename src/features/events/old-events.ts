// A synchronous transaction cannot await reads from a shared log. So its caller runs the transaction, loads any events
// that were not in memory, and reruns it.

import type { ScannedStream } from '../../log/history/archive.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { Abort } from '../../platform/async/abort.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { SlicedRead } from '../past-states/sliced-read.js';
import type { EventParts } from './events-feature.js';
import { eventsOf } from './transaction-events.js';

/** The old events that were loaded from the log for the attempts of one transaction. */
export interface OldEvents {
  /** Gives `tx` the loaded events. If `tx` needs more, it adds their streams to `missing`, and must not commit. */
  provide(tx: object, missing: Set<string>): void;
  /**
   * @param onSize gets an estimate of the memory of all loaded events while it grows, and can throw to end the load
   * @throws (rejects) `WaitAborted`, `LineageChanged`, and the errors of the log
   */
  load(stream: string, signal: Abort | undefined, onSize: (bytes: number) => void): Promise<void>;
  release(): void;
}

/** Undefined if transactions can read all events that the store retains. */
export function oldEventsOf(parts: EventParts): OldEvents | undefined {
  const canMiss = parts.settings.events.size > 0 && parts.retained.archive?.isSync === false;
  return canMiss ? new LoadedStreams(parts) : undefined;
}

class LoadedStreams implements OldEvents {
  #bytes = 0;
  readonly #parts: EventParts;
  readonly #streams = new Map<string, ScannedStream>();
  /** Identifies the history of the log from which the streams were loaded. */
  #stamp: HistoryStamp;
  #unpin: (() => void) | undefined;

  constructor(parts: EventParts) {
    this.#parts = parts;
    this.#stamp = parts.retained.stamp();
  }

  provide(tx: object, missing: Set<string>): void {
    this.#dropIfOutdated();
    eventsOf(PublicTransaction.openOf(tx as PublicTransaction, 'indirect')).scanOf = (name) => ({
      found: this.#streams.get(name),
      onMissing: () => void missing.add(name),
    });
  }

  load(stream: string, signal: Abort | undefined, onSize: (bytes: number) => void): Promise<void> {
    return new SlicedRead(this.#parts, signal).run((pacer) => this.#load(stream, pacer, onSize));
  }

  release(): void {
    this.#streams.clear();
    this.#bytes = 0;
    this.#unpin?.();
    this.#unpin = undefined;
  }

  *#load(name: string, pacer: Pacer, onSize: (bytes: number) => void): Steps<void> {
    const { retained, retention } = this.#parts;
    this.#dropIfOutdated();
    const earlier = this.#streams.get(name);
    if (earlier !== undefined) {
      // More events were evicted since the last load. Pin new batches, or a busy stream could need loads for ever.
      const next = retained.head + 1;
      this.#unpin ??= retention.pinBatches('a command that loads events', () => next);
    }
    const others = this.#bytes - (earlier?.bytes ?? 0);
    const found = yield* retained.archive!.scanStream(name, pacer, (bytes) => onSize(others + bytes));
    this.#streams.set(name, found);
    this.#bytes = others + found.bytes;
    onSize(this.#bytes);
  }

  /** Discards the loaded events after an erasure or a restore. */
  #dropIfOutdated(): void {
    if (this.#stamp.isValid) return;
    this.release();
    this.#stamp = this.#parts.retained.stamp();
  }
}
