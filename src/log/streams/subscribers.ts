/** A subscriber of a store, and its progress. */
export interface Subscriber {
  /** How it reads the store: as an Observable, async iterator, consumer, live query or projection. */
  readonly kind: 'changes' | 'follow' | 'consume' | 'live' | 'project';
  readonly label: string;
  /**
   * The offset of the last batch that the subscriber received or skipped. For a consumer, the last batch handled; for a
   * live query, the last batch that its result reflects.
   */
  readonly offset: number;
  /**
   * The number of batches that the subscriber has not received yet. Above 0 only for a slow subscriber, or while
   * batches are being delivered.
   */
  readonly lag: number;
  /** Set for a background projection that a failure has stopped. It stays listed until you close it. */
  readonly isStopped?: boolean;
  /** The number of batches that a background projection has skipped; absent if there are none. */
  readonly parked?: number;
}

interface Entry {
  readonly kind: Subscriber['kind'];
  readonly label: string;
  readonly offset: () => number;
  readonly faults: (() => Pick<Subscriber, 'isStopped' | 'parked'>) | undefined;
}

/** The subscribers of a store, in the order in which they subscribed. */
export class Subscribers {
  readonly #all = new Set<Entry>();

  get size(): number {
    return this.#all.size;
  }

  /** Adds a subscriber, whose current offset `offset` returns; returns a function that removes it. */
  add(kind: Subscriber['kind'], label: string, offset: () => number, faults?: Entry['faults']): () => void {
    const entry = { kind, label, offset, faults };
    this.#all.add(entry);
    return () => this.#all.delete(entry);
  }

  /** All subscribers, with their lag behind `head`. */
  list(head: number): readonly Subscriber[] {
    return [...this.#all].map(({ kind, label, offset, faults }) => {
      const current = offset();
      return { kind, label, offset: current, lag: Math.max(0, head - current), ...faults?.() };
    });
  }
}
