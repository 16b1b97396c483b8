// Outbox changes are plain data, so that a state machine can replicate them. A replicated change can be applied twice,
// or long after it was proposed, so each change first checks that it still applies.

import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import { isSameLog } from '../../log/lineage.js';
import {
  attemptMarks,
  markOf,
  setAttemptMark,
  type AttemptMark,
  type StoredMark,
} from '../../log/system-catalog/attempts.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { Limits } from '../../txn/writes/write-context.js';
import { effectLineage } from './environment.js';
import { deliveryAt, type DeliveryRow, type EffectRow } from './outbox-tables.js';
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
  | ({ readonly kind: 'mark'; readonly key: string } & AttemptMark)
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
      return unmark(tx, change.key);
    case 'mark':
      return mark(tx, change.key, change);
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
  else if (row.parked === undefined) {
    deliveries.update(key, { parked: { at: tx.at, ...parked } });
    unmark(tx, key);
  }
}

/** Sets the mark of a delivery. The mark of a deleted delivery needs no removal: its slot counts as free. */
function mark(tx: OpenTransaction, key: string, { count, overlap }: AttemptMark): void {
  const deliveries = tx.writer(DELIVERIES_TABLE);
  const row = deliveries.get(key) as DeliveryRow | undefined;
  if (row === undefined || (count > 0 && row.parked !== undefined)) return;
  const { effect, offset, place } = row;
  const marks = attemptMarks(tx.storedSequences, effect);
  const own = marks.findIndex((one) => one.offset === offset && one.place === place);
  if (own < 0 && count === 0) return;
  const isFree = (one: StoredMark): boolean => one.count === 0 || deliveryAt(deliveries, effect, one) === undefined;
  const slot = [own, marks.findIndex(isFree), marks.length].find((index) => index >= 0)!;
  // The previous process may have removed its mark after this one has read it. Then the count starts again.
  const countMax = (marks[own]?.count ?? 0) + 1;
  setAttemptMark(tx, effect, slot, { offset, place, count: Math.min(count, countMax), overlap });
}

function unmark(tx: OpenTransaction, key: string): void {
  mark(tx, key, markOf(0));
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
