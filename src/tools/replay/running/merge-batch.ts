import { EVENTS_TABLE, roleOf, STREAMS_TABLE } from '../../../codecs/schema/table-roles.js';
import { equalRows } from '../../../codecs/values/unknown-fields.js';
import { truncatedStream } from '../../../commands/events/stream-state/stream-writes.js';
import { eventsOf } from '../../../commands/events/transaction-events.js';
import type { AnyResolve } from '../../../corrections/merge/conflicts.js';
import { mergeChanges } from '../../../corrections/merge/merge-changes.js';
import { isFiring } from '../../../commands/timers/fire-timer.js';
import { commandOfTimer, type TimerRow } from '../../../commands/timers/timer-row.js';
import { type AnyBatch, type AnyChange, tupleOf } from '../../../log/batch.js';
import { forgottenStreams } from '../../../log/events/forgotten-streams.js';
import { rowId } from '../../../log/streams/net-changes.js';
import type { FullParts } from '../../../store/full-parts.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { copyRow } from './bookkeeping.js';
import type { OriginalNumbers } from './original-numbers.js';
import { isCopiedWhole, programChanges, programTableChanges } from './program-changes.js';
import { firedTimer, renumberTimers, repeatFiring, repeatTimerChange } from './timers.js';

/**
 * Applies a batch's changes and events in a transaction of the fork, without running the code that produced them.
 *
 * In an unresolved conflict, the original batch wins. Otherwise a later merge of the fork would revert real work.
 */
export function mergeBatch(
  parts: FullParts,
  tx: OpenTransaction,
  batch: AnyBatch,
  numbers: OriginalNumbers,
  resolve: AnyResolve,
): void {
  const changes = isCopiedWhole(parts, batch) ? programTableChanges(parts, batch) : changesAfterExpiry(parts, batch);
  const firing = changes.find((change) => isFiring(batch, change));
  if (firing !== undefined) {
    const timer = firedTimer(tx, firing);
    if (timer === undefined) return;
    // The writes of a command are copied below, like those of any transaction.
    if (commandOfTimer(firing.before as TimerRow) === undefined) {
      if (commandOfTimer(timer) !== undefined) return;
      repeatFiring(tx, timer, firing, parts.settings);
      return renumberTimers(tx, numbers.drawer(tx, batch));
    }
  }
  const rows = changes.filter(({ table }) => roleOf(parts, table).owner !== 'timers');
  // As in the store, a row that is already expired when it is written stays until the next batch.
  parts.expirer.pauseDuring(() => mergeChanges(parts, tx, rows, resolve));
  for (const change of changes) if (roleOf(parts, change.table).owner === 'timers') repeatTimerChange(tx, change);
  for (const { type, data, stream } of batch.events) eventsOf(tx).emitted.emit(type, data, { stream }, 'normalize');
  if (parts.settings.streamPrefixes === undefined) return;
  repeatStreamChanges(tx, batch);
  for (const stream of forgottenStreams(batch, parts.settings.streamPrefixes)) eventsOf(tx).forget(stream);
}

/** With `streamsAsState`: repeats truncations, and copies older events from a state machine's setup entry. */
function repeatStreamChanges(tx: OpenTransaction, { changes, events }: AnyBatch): void {
  const hasOlderEvents = events.length === 0 && truncatedStream(changes) === undefined;
  for (const change of changes) {
    const { table, key, after } = change;
    if (hasOlderEvents && (table === EVENTS_TABLE || table === STREAMS_TABLE)) copyRow(tx, table, key, after);
    if (after === undefined || truncatedStream([change]) === undefined) continue;
    const stream = eventsOf(tx).stream(key);
    stream.truncate(Math.min(after['start'] as number, stream.head + 1));
  }
}

/**
 * Like `programChanges`, plus rows that expiry cannot delete. Call it after expiry, before any other write.
 *
 * A batch does not record whether expiry or the transaction body deleted an expired row. If expiry cannot delete the
 * row in the fork, it is assumed to have failed in the store too, so the body deleted the row.
 */
function changesAfterExpiry(parts: FullParts, batch: AnyBatch): readonly AnyChange[] {
  const ofBody = programChanges(parts, batch);
  if (!parts.expirer.hasStuckRows) return ofBody;
  const untouched = programTableChanges(parts, batch).filter(({ table, key, before }) =>
    equalRows(before, parts.engine.tables.get(table)!.rowByKey(tupleOf(key))),
  );
  const written = new Set(ofBody.map(idOf));
  // The store's expiry has cleared a reference, so it succeeded there, and fails only in the fork.
  const hasCleared = untouched.some((one) => one.after !== undefined && !written.has(idOf(one)));
  if (hasCleared && !expiresAgain(batch)) return ofBody;
  const taken = new Set(untouched.map(idOf));
  return [...untouched, ...ofBody.filter((one) => !taken.has(idOf(one)))];
}

/** A merge and an undo delete expired rows again after their writes, which may have removed the obstacle. */
function expiresAgain({ meta }: AnyBatch): boolean {
  return meta['merges'] !== undefined || meta['undoes'] !== undefined;
}

function idOf({ table, key }: AnyChange): string {
  return rowId(table, tupleOf(key));
}
