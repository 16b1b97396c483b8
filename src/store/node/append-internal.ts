import { NO_LIMITS } from '../../changes/effects/outbox-change.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { AnyChange, Meta } from '../../log/batch.js';
import type { BatchSequences } from '../../log/system-catalog/sequences.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { FullParts } from '../full-parts.js';

/** The content of a batch that a node writes for itself. */
export interface InternalWrites {
  readonly sequences?: BatchSequences;
  /** Rows to put, by system table. */
  readonly rows?: Readonly<Record<string, readonly object[]>>;
}

/** Appends a batch that no limit can refuse, and in which no row expires. Returns its offset. */
export function appendInternal(
  { transactions }: FullParts,
  { sequences = {}, rows = {} }: InternalWrites,
  meta: Meta,
  id?: string,
): number {
  const write = (tx: OpenTransaction): readonly AnyChange[] => {
    // Run the projections' hook, because the first batch of a log must record their versions.
    if (tx.offset === 1) transactions.hooks.derive?.(tx, []);
    for (const [name, value] of Object.entries(sequences)) tx.setSequence(name, value);
    tx.limits = NO_LIMITS;
    for (const [table, all] of Object.entries(rows)) for (const row of all) tx.writer(table).put(row);
    return tx.engine.changes(changeOf);
  };
  return transactions.append(write, meta, id).offset;
}
