import { rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import { findIdentity, hasName } from '../../codecs/schema-history/schema-history.js';
import { roleOf } from '../../codecs/schema/table-roles.js';
import { invertChange } from '../../engine/tables/diff.js';
import type { AnyBatch } from '../../log/batch.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import type { BatchToUndo } from '../../log/history/archive.js';
import { compactedError, inFutureError } from '../../log/position.js';
import { upgradedTables } from '../../log/system-catalog/upgrade-facts.js';
import { upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import type { EventParts } from '../../commands/events/events-feature.js';
import { truncatedStream } from '../../commands/events/stream-state/stream-writes.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import { changesOfBody } from '../merge/expired-changes.js';
import { relatedTables } from '../merge/expired-rows.js';
import { mergeChanges } from '../merge/merge-changes.js';
import type { ReferenceParts } from '../../constraints/references/references-feature.js';
import { isFiring, withoutFiring } from '../../commands/timers/fire-timer.js';
import { refuseChangedRows } from './changed-rows.js';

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
  return compensate?.(tx, batchForCaller(batch, parts.settings));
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
    const message = `${reason}: undo it with a release that does`;
    throw releaseTooOld(message, reason, { offset, event });
  }
}

function partialError(offset: number): MemoirError {
  return new MemoirError(
    'SchemaIncompatible',
    `batch ${offset} cannot be undone, because it also changed tables that are not defined here: undo it with ` +
      'a release that defines them',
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

/**
 * An undo restores rows, but would not update the data that an upgrade has derived from them.
 *
 * @throws `Conflict` if an upgrade has written a batch, or has later read a table that the batch changed
 */
function refuseCrossedUpgrade(
  { settings }: EncodingParts,
  tx: OpenTransaction,
  { offset, changes, meta }: AnyBatch,
): void {
  refuseUpgradeBatch(tx, offset, meta['upgrade']);
  for (const { upgrade, table, offset: upgradedAt } of upgradedTables(tx.storedSequences)) {
    if (upgradedAt <= offset) continue;
    const record = settings.releases?.of();
    const identities = record?.history.tables.filter((one) => hasName(one, table)) ?? [];
    const isRead = (name: string): boolean =>
      name === table || identities.some((one) => one === rootIdentityOf(name, 'tables', record!));
    // Assume a conflict if the table was dropped, since a decoded batch omits its changes to dropped tables.
    const isHidden = identities.some(({ dropped }) => dropped !== undefined);
    if (!isHidden && !changes.some((change) => isRead(change.table))) continue;
    const message =
      `batch ${offset} cannot be undone, because the upgrade ${upgrade} has read ${table} since, in batch ` +
      `${upgradedAt}: write the rows that you want back in a transaction`;
    throw new MemoirError('Conflict', message, { reason: 'UpgradeCrossed', offset, table });
  }
}

/**
 * Refuses to undo an upgrade's batch, since the upgrade would still count as done. Ignores a `meta.upgrade` that names
 * no recorded upgrade, because applications can use that property too.
 */
function refuseUpgradeBatch(tx: OpenTransaction, offset: number, upgrade: unknown): void {
  if (typeof upgrade !== 'string' || upgradeStatus(tx.storedSequences, upgrade) === undefined) return;
  const message =
    `batch ${offset} cannot be undone, because the upgrade ${upgrade} wrote it, and would not run again: ` +
    'write the rows that you want back in a transaction';
  throw new MemoirError('Conflict', message, { reason: 'UpgradeCrossed', offset });
}
