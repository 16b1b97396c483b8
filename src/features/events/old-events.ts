// A synchronous transaction cannot wait for a shared log. Its caller can run it, load the events that it has missed,
// and run it again.

import type { ScannedStream } from '../../log/archive.js';
import type { HistoryStamp } from '../../log/history-stamp.js';
import type { Abort } from '../../platform/async/abort.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { SlicedRead } from '../past-states/sliced-read.js';
import type { EventParts } from './events-feature.js';
import { eventsOf } from './transaction-events.js';

/** The events outside the memory that were loaded for the runs of one transaction. */
export interface OldEvents {
  /** Lets a run read them. It adds to `missing` each stream of which it needs more, and must then not be committed. */
  provide(tx: object, missing: Set<string>): void;
  /**
   * @param onSize gets an estimate of the memory of all loaded events while it grows, and can throw to end the load
   * @throws (rejects) `WaitAborted`, `LineageChanged`, and the errors of the log
   */
  load(stream: string, signal: Abort, onSize: (bytes: number) => void): Promise<void>;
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
    eventsOf(PublicTransaction.openOf(tx as PublicTransaction)).scanOf = (name) => ({
      found: this.#streams.get(name),
      onMissing: () => void missing.add(name),
    });
  }

  load(stream: string, signal: Abort, onSize: (bytes: number) => void): Promise<void> {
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
      // New events have left the memory since the earlier load. In a busy stream, that could happen after every load.
      const next = retained.head + 1;
      this.#unpin ??= retention.pinBatches('a command that loads events', () => next);
    }
    const others = this.#bytes - (earlier?.bytes ?? 0);
    const found = yield* retained.archive!.scanStream(name, pacer, (bytes) => onSize(others + bytes));
    this.#streams.set(name, found);
    this.#bytes = others + found.bytes;
    onSize(this.#bytes);
  }

  /** No event outlives an erasure or a restore. */
  #dropIfOutdated(): void {
    if (this.#stamp.isValid) return;
    this.release();
    this.#stamp = this.#parts.retained.stamp();
  }
}
