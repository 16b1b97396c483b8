import { findIdentity } from '../../codecs/schema-history/schema-history.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { BatchToUndo } from '../../log/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { handOutBatch } from '../../log/hand-out.js';
import { compactedError, inFutureError, offsetOf, type Position } from '../../log/position.js';
import { checkOptions, MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import { SYNC } from '../../platform/pacer.js';
import { runStepsNow } from '../../platform/steps.js';
import { SESSION_TABLES } from '../../protocol/session-table-names.js';
import { lastErasure } from '../../txn/metadata/erases.js';
import type { EventParts } from '../events/events-feature.js';
import type { ExpiryParts } from '../expiry/expiry-feature.js';
import type { ReferenceParts } from '../references/references-feature.js';
import { changesOfBody } from '../merge/expired-changes.js';
import { relatedTables } from '../merge/expired-rows.js';
import { truncatedStream } from '../events/stream-state/stream-writes.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { revertRows } from './revert-rows.js';
import { TIMERS_TABLE } from '../../codecs/schema/timers-schema.js';
import { isFiring } from '../timers/fire-timer.js';

/** Options of `undo`, unchecked. */
export interface AnyUndoOptions extends Omit<AnyTransactOptions, 'evenEmpty'> {
  readonly compensate?: unknown;
}

export type UndoParts = EventParts & ReferenceParts & ExpiryParts;

/** A batch that is chosen whenever the transaction runs. On a shared log, it may run again after other batches. */
export class ChosenBatch {
  /** @param choose returns its offset, or throws */
  constructor(readonly choose: () => number) {}
}

export interface UndoTransaction {
  readonly body: AnyBody;
  readonly options: AnyTransactOptions;
}

/** A batch that was read before the transaction. */
export interface ReadBatch extends BatchToUndo {
  /** The head when the reading began. */
  readonly readAt: number;
}

type Compensate = (tx: PublicTransaction, batch: AnyBatch) => unknown;

/**
 * The transaction that undoes a batch. Its `meta` names that batch as `undoes`.
 *
 * @param read the batch, if it cannot be read synchronously
 * @throws `OptionInvalid`, `OffsetInvalid`, `LineageChanged`
 */
export function undoTransaction(
  parts: UndoParts,
  point: number | Position | ChosenBatch,
  given: AnyUndoOptions,
  read?: ReadBatch,
): UndoTransaction {
  checkOptions('undo', given, ['meta', 'id', 'expect', 'compensate']);
  const { compensate, meta = {}, ...options } = given;
  if (compensate !== undefined && typeof compensate !== 'function')
    throw new MemoirError(
      'OptionInvalid',
      `compensate must be a function of tx and the batch, got ${show(compensate)}`,
    );
  let undoes = point instanceof ChosenBatch ? 0 : offsetOf(parts.retained, point);
  return {
    body: (tx) => {
      if (read !== undefined && lastErasure({ metadata: parts.pending }) > read.readAt) throw erasedError(undoes);
      return revertBatch(parts, tx, read ?? readBatch(parts, undoes), compensate as Compensate | undefined);
    },
    options: {
      ...options,
      evenEmpty: true,
      // Each run reads it before the body.
      get meta(): unknown {
        if (point instanceof ChosenBatch) undoes = point.choose();
        // `transact` refuses metadata of other types.
        return isPlainObject(meta) ? { ...meta, undoes } : meta;
      },
    },
  };
}

/** Gives the rows of a batch their old values, and then calls `compensate`. Returns its result. */
export function revertBatch(
  parts: UndoParts,
  tx: PublicTransaction,
  { batch: stored, isPartial }: BatchToUndo,
  compensate: Compensate | undefined,
): unknown {
  refuseUnknownEvents(parts, stored);
  const batch = parts.erasures.scrubbed(stored);
  const { offset } = batch;
  if (batch.events.length > 0 && compensate === undefined) throw eventsError(batch);
  const truncated = compensate === undefined ? truncatedStream(batch.changes) : undefined;
  if (truncated !== undefined) throw truncationError(offset, truncated);
  if (isPartial) throw partialError(offset);
  const { expirer } = parts;
  const open = PublicTransaction.openOf(tx);
  // After a jump of the clock, rows have not expired by the time of their batch.
  const expiredBy = expirer.isActive ? Math.min(batch.at, expirer.timeFor(open.at)) : batch.at;
  const changes = changesToRevert(parts, batch, expiredBy);
  revertRows(parts, open, changes, offset);
  return compensate?.(tx, handOutBatch(batch, open.development));
}

/** The changes of a batch that an undo takes back. @param expiredBy rows that had expired by this time stay deleted */
export function changesToRevert(parts: UndoParts, batch: AnyBatch, expiredBy: number): AnyBatch['changes'] {
  const { settings, expirer } = parts;
  // The tables of projections are folded from the restored rows. What was sent cannot be taken back.
  const isOfProgram = (table: string): boolean => !settings.derivedTables.has(table) && !SESSION_TABLES.has(table);
  // A timer that has fired must not fire again.
  const changes = batch.changes.filter((change) =>
    change.table === TIMERS_TABLE ? !isFiring(batch, change) : isOfProgram(change.table),
  );
  return expirer.isActive ? changesOfBody(relatedTables(parts), changes, expiredBy) : changes;
}

/** Reads a batch that is pending, or that can be read synchronously. */
export function readBatch({ retained, committer, metadata }: UndoParts, offset: number): BatchToUndo {
  if (offset > committer.head) throw inFutureError({ floor: retained.floor, head: committer.head }, offset);
  if (offset < retained.floor) throw compactedError(retained, offset);
  if (offset < retained.memory.floor) return runStepsNow(retained.archive!.batchToUndo(offset, SYNC));
  return { batch: committer.find(offset)!, isPartial: metadata.partial.has(offset) };
}

/** `compensate` cannot make up for events that it does not get. */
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

function erasedError(offset: number): MemoirError {
  const message = `values were erased from the log while batch ${offset} was read: undo it again`;
  return new MemoirError('Conflict', message, { offset });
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
  return new MemoirError(
    'OptionInvalid',
    `batch ${offset} truncated the stream ${show(stream)}, which cannot be taken back: to undo its other changes, ` +
      'pass `compensate`, a function of tx and the batch',
    { offset, stream },
  );
}

function eventsError({ offset, events }: AnyBatch): MemoirError {
  const { type } = events[0]!;
  return new MemoirError(
    'OptionInvalid',
    `batch ${offset} emitted ${events.length === 1 ? type : `${events.length} events, the first ${type}`}, and ` +
      'events cannot be taken back: pass `compensate`, a function of tx and the batch, which can emit others',
    { offset, event: type },
  );
}
