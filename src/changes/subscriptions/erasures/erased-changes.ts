import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { correctionOffset } from '../../../log/system-catalog/erasures.js';
import type { SubscriptionParts } from '../subscription-parts.js';

/** True for the batch with which a running erasure changes this store. Once it is redacted, it lacks the deletions. */
export function hasErasedRows({ erasures, log }: SubscriptionParts, batch: AnyBatch): boolean {
  if (erasesOf(batch)?.old !== undefined) return true;
  // A background projection folds no further batch until it has redacted its correction.
  return erasures.isRunning && batch.offset === log.head && correctionOffset(batch.sequences) === batch.offset;
}

/** Reduces `before` to the fields of the primary key. */
export function withoutOldRow({ engine }: SubscriptionParts, change: AnyChange): AnyChange {
  const { table, before } = change;
  if (before === undefined) return change;
  const { primaryKey } = engine.tables.get(table)!.definition;
  const keyFields = Object.fromEntries(primaryKey.map((field) => [field, before[field]]));
  return { ...change, before: Object.freeze(keyFields), isErased: true };
}
