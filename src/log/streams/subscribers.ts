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
}

interface Entry {
  readonly kind: Subscriber['kind'];
  readonly label: string;
  readonly offset: () => number;
}

/** The subscribers of a store, in the order in which they subscribed. */
export class Subscribers {
  readonly #all = new Set<Entry>();

  get size(): number {
    return this.#all.size;
  }

  /** Adds a subscriber, whose current offset `offset` returns; returns a function that removes it. */
  add(kind: Subscriber['kind'], label: string, offset: () => number): () => void {
    const entry = { kind, label, offset };
    this.#all.add(entry);
    return () => this.#all.delete(entry);
  }

  /** All subscribers, with their lag behind `head`. */
  list(head: number): readonly Subscriber[] {
    return [...this.#all].map(({ kind, label, offset }) => {
      const current = offset();
      return { kind, label, offset: current, lag: Math.max(0, head - current) };
    });
  }
}
