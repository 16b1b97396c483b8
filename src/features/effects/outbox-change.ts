// Outbox changes are plain data, so that a state machine can replicate them. A replicated change can be applied twice,
// or long after it was proposed, so each change first checks that it still applies.

import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import { isSameLog } from '../../log/lineage.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { Limits } from '../../txn/writes/write-context.js';
import { effectLineage } from './environment.js';
import type { DeliveryRow, EffectRow } from './outbox-tables.js';
import type { Outbox } from './outbox.js';

interface Outcome {
  readonly key: string;
  /** Null if the delivery was successful. */
  readonly parked: { readonly attempts: number; readonly error: string } | null;
}

interface Resumption {
  readonly kind: 'resume';
  /** The log's lineage when `resume` was called. A later restore pauses the effect again. */
  readonly lineage: string;
  /** The time of the oldest event to deliver. */
  readonly from: number;
}

export type OutboxChange =
  | { readonly kind: 'outcomes'; readonly outcomes: readonly Outcome[] }
  | { readonly kind: 'retry'; readonly key: string }
  | { readonly kind: 'skip'; readonly key: string }
  | Resumption;

export const NO_LIMITS: Limits = { rowBytesMax: Infinity, batchChangesMax: Infinity, batchBytesMax: Infinity };

export function applyOutboxChange(tx: OpenTransaction, outbox: Outbox, effect: string, change: OutboxChange): void {
  // Lift the limits: a delivery whose outcome is refused would be repeated for ever.
  tx.limits = NO_LIMITS;
  const deliveries = tx.writer(DELIVERIES_TABLE);
  switch (change.kind) {
    case 'outcomes':
      for (const outcome of change.outcomes) recordOutcome(tx, outcome);
      return;
    case 'retry':
      if (deliveries.has(change.key)) deliveries.update(change.key, { parked: undefined });
      return;
    case 'skip':
      deliveries.delete(change.key);
      return;
    case 'resume':
      resume(tx, outbox, effect, change);
  }
}

function recordOutcome(tx: OpenTransaction, { key, parked }: Outcome): void {
  const deliveries = tx.writer(DELIVERIES_TABLE);
  const row = deliveries.get(key) as DeliveryRow | undefined;
  if (row === undefined) return;
  if (parked === null) deliveries.delete(key);
  else if (row.parked === undefined) deliveries.update(key, { parked: { at: tx.at, ...parked } });
}

function resume(tx: OpenTransaction, outbox: Outbox, effect: string, { lineage, from }: Resumption): void {
  const present = effectLineage(tx.lineage, tx.storedSequences);
  if (!isSameLog(lineage, present)) return;
  // Give every effect a row first, so that those without any event so far stay paused.
  for (const { name } of outbox.effects) outbox.register(tx, name);
  const effects = tx.writer(EFFECTS_TABLE);
  const row = effects.get(effect) as EffectRow | undefined;
  if (row === undefined || isSameLog(row.lineage, present)) return;
  effects.update(effect, { lineage: present });
  const deliveries = tx.writer(DELIVERIES_TABLE);
  const rows = [...(deliveries.scan('inOrder', { prefix: [effect] }) as Iterable<DeliveryRow>)];
  for (const { key, at, parked } of rows) if (parked === undefined && at < from) deliveries.delete(key);
}
