import type { AnyBatch, Meta, RememberedId } from '../../log/batch.js';
import { RecentTransactionIds } from './recent-transaction-ids.js';

/**
 * The state of a store besides its rows: the last value of each sequence, the ids of recent transactions, and the
 * newest batch. All of it follows from the log.
 */
export class StoreMetadata {
  /** The newest batch, if it is known. */
  newest: AnyBatch | undefined;
  protected readonly idWindow: number;
  protected ids = new RecentTransactionIds();
  protected lastValues = new Map<string, number>();
  protected head = 0;

  /** @param idWindow decides when an id is forgotten: see id-window.ts */
  constructor(idWindow: number) {
    this.idWindow = idWindow;
  }

  /** The last value of each sequence. */
  get sequences(): ReadonlyMap<string, number> {
    return this.lastValues;
  }

  /** What is remembered of a transaction id. */
  find(id: string): RememberedId | undefined {
    return this.ids.get(id);
  }

  /** What is remembered of the `meta` of a batch that is gone. */
  metaOf(_offset: number): Meta {
    return {};
  }

  /** Applies the next batch. */
  apply(batch: AnyBatch): void {
    const { id, offset, at, hasGeneratedId, sequences } = batch;
    if (sequences !== undefined) for (const [name, last] of Object.entries(sequences)) this.lastValues.set(name, last);
    if (id !== undefined && hasGeneratedId !== true) this.ids.add({ id, offset, at });
    this.newest = batch;
    this.head = offset;
    this.ids.forgetOutside(this.idWindow, batch);
  }
}
