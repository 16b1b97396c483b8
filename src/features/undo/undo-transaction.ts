import { findIdentity } from '../../codecs/schema-history/schema-history.js';
import { roleOf } from '../../codecs/schema/table-roles.js';
import type { BatchToUndo } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import { compactedError, inFutureError } from '../../log/position.js';
import { MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { invertChange } from '../../engine/tables/diff.js';
import type { EventParts } from '../events/events-feature.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { ReferenceParts } from '../references/references-feature.js';
import { changesOfBody } from '../merge/expired-changes.js';
import { relatedTables } from '../merge/expired-rows.js';
import { truncatedStream } from '../events/stream-state/stream-writes.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import { mergeChanges } from '../merge/merge-changes.js';
import { refuseChangedRows } from './changed-rows.js';
import { refuseCrossedUpgrade } from './crossed-upgrades.js';
import { isFiring, withoutFiring } from '../timers/fire-timer.js';

export type UndoParts = EventParts & ReferenceParts & ExpiryParts;

/** A batch that is chosen whenever the transaction runs. On a shared log, it may run again after other batches. */
export class ChosenBatch {
  /** @param choose returns its offset, or throws */
  constructor(readonly choose: () => number) {}
}

export type Compensate = (tx: PublicTransaction, batch: AnyBatch) => unknown;

/** Gives the rows of a batch their old values, and then calls `compensate`. Returns its result. */
export function revertBatch(
  parts: UndoParts,
  tx: PublicTransaction,
  stored: BatchToUndo,
  compensate: Compensate | undefined,
): unknown {
  const open = PublicTransaction.openOf(tx);
  const { batch, changes } = undoableBatch(parts, open, stored, compensate);
  refuseChangedRows(parts, open, changes, batch.offset);
  mergeChanges(parts, open, changes.map(invertChange).reverse());
  return compensate?.(tx, batchForCaller(batch, open.development));
}

/** Throws if a batch cannot be undone. Returns it without erased values, and the changes to take back. */
export function undoableBatch(
  parts: UndoParts,
  tx: OpenTransaction,
  { batch: stored, isPartial }: BatchToUndo,
  compensate: Compensate | undefined,
): { readonly batch: AnyBatch; readonly changes: AnyBatch['changes'] } {
  refuseUnknownEvents(parts, stored);
  const batch = parts.erasures.redacted(stored);
  const { offset } = batch;
  refuseCrossedUpgrade(parts, tx, batch);
  if (batch.events.length > 0 && compensate === undefined) throw eventsError(batch);
  const truncated = compensate === undefined ? truncatedStream(batch.changes) : undefined;
  if (truncated !== undefined) throw truncationError(offset, truncated);
  if (isPartial) throw partialError(offset);
  const { expirer } = parts;
  // During a clock jump, rows expire as of an earlier time than the batch's timestamp.
  const expiredBy = expirer.isActive ? Math.min(batch.at, expirer.timeFor(tx.at)) : batch.at;
  return { batch, changes: changesToRevert(parts, batch, expiredBy) };
}

/** The changes of a batch that an undo takes back. @param expiredBy rows that had expired by this time stay deleted */
export function changesToRevert(parts: UndoParts, batch: AnyBatch, expiredBy: number): AnyBatch['changes'] {
  const { expirer } = parts;
  const changes = batch.changes
    .filter((one) => roleOf(parts, one.table).undo === 'revert')
    .flatMap((one) => (isFiring(batch, one) ? withoutFiring(one) : one));
  return expirer.isActive ? changesOfBody(relatedTables(parts), changes, expiredBy) : changes;
}

/** Reads a batch that is pending, or that can be read synchronously. */
export function readBatch({ retained, committer, metadata }: UndoParts, offset: number): BatchToUndo {
  if (offset > committer.head) throw inFutureError({ floor: retained.floor, head: committer.head }, offset);
  if (offset < retained.floor) throw compactedError(retained, offset);
  if (offset < retained.memory.floor) return runStepsNow(retained.archive!.batchToUndo(offset, SYNC));
  return { batch: committer.find(offset)!, isPartial: metadata.partial.has(offset) };
}

/** Refuses to undo a batch with events that this release does not define, since `compensate` would not see them. */
function refuseUnknownEvents({ settings }: UndoParts, { offset, events }: AnyBatch): void {
  for (const id of omittedFrom(events)?.typeIds ?? []) {
    const type = findIdentity(settings.releases?.of().history.events, id);
    if (type?.dropped !== undefined) continue;
    const event = type?.name ?? id;
    const reason = `batch ${offset} emitted ${event}, which this release does not define`;
    const message = `${reason}: undo it with a release that does, or name the type in \`drop\``;
    throw releaseTooOld(message, reason, { offset, event });
  }
}

function partialError(offset: number): MemoirError {
  return new MemoirError(
    'SchemaIncompatible',
    `batch ${offset} cannot be undone, because it also changed tables that are not defined here: define them, or ` +
      'open the log with `drop` if they are no longer needed',
    { offset },
  );
}

function truncationError(offset: number, stream: string): MemoirError {
  const summary = `batch ${offset} truncated the stream ${show(stream)}, which cannot be taken back`;
  const message = `${summary}: to undo its other changes, pass \`compensate\`, a function of tx and the batch`;
  return new MemoirError('OptionInvalid', message, { summary, path: 'compensate', offset, stream });
}

function eventsError({ offset, events }: AnyBatch): MemoirError {
  const { type } = events[0]!;
  const emitted = events.length === 1 ? type : `${events.length} events, the first ${type}`;
  const summary = `batch ${offset} emitted ${emitted}, and events cannot be taken back`;
  const message = `${summary}: pass \`compensate\`, a function of tx and the batch, which can emit others`;
  return new MemoirError('OptionInvalid', message, { summary, path: 'compensate', offset, event: type });
}
