import type { AnyStreamEvent } from '../../log/events/event-stream-types.js';
import { streamEvent } from './event-stream.js';
import type { Committer } from '../../txn/commit/committer.js';

type PendingBatch = Committer['pending'][number];

/** Finds the events of a stream in the pending batches, without reading all of them for each stream. */
export class PendingEvents {
  readonly #pending: readonly PendingBatch[];
  /** Indexes are keyed by the oldest pending batch, so each is dropped when that batch is logged or reverted. */
  readonly #indexes = new WeakMap<PendingBatch, Index>();

  /** @param pending the live array of pending batches, which the committer mutates */
  constructor(pending: readonly PendingBatch[]) {
    this.#pending = pending;
  }

  /** The events of a stream, oldest first. Later ones may be added to the result. */
  of(stream: string): readonly AnyStreamEvent[] {
    const pending = this.#pending;
    const [oldest] = pending;
    if (oldest === undefined) return [];
    let index = this.#indexes.get(oldest);
    if (index === undefined || index.newest !== pending[index.count - 1]) {
      index = { byStream: new Map(), count: 0, newest: undefined };
      this.#indexes.set(oldest, index);
    }
    for (; index.count < pending.length; index.count++) {
      index.newest = pending[index.count]!;
      const { batch } = index.newest;
      for (const event of batch.events) {
        if (event.stream === undefined) continue;
        index.byStream.getOrInsertComputed(event.stream, () => []).push(streamEvent(batch, event));
      }
    }
    return index.byStream.get(stream) ?? [];
  }
}

interface Index {
  readonly byStream: Map<string, AnyStreamEvent[]>;
  /** The number of indexed batches, and the newest of them. */
  count: number;
  newest: PendingBatch | undefined;
}
