import { truncatedStream } from '../../../features/events/stream-state/stream-writes.js';
import { eventsOf } from '../../../features/events/transaction-events.js';
import type { AnyResolve } from '../../../features/merge/conflicts.js';
import { mergeChanges } from '../../../features/merge/merge-changes.js';
import { isFiring } from '../../../features/timers/fire-timer.js';
import { commandOfTimer, type TimerRow } from '../../../features/timers/timer-row.js';
import { forgottenStreams } from '../../../log/events/forgotten-streams.js';
import type { FullParts } from '../../../store/full-parts.js';
import type { AnyBatch } from '../../../log/batch.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { EVENTS_TABLE, roleOf, STREAMS_TABLE } from '../../../codecs/schema/table-roles.js';
import { copyRow } from './bookkeeping.js';
import type { OriginalNumbers } from './original-numbers.js';
import { isCopiedWhole, programTableChanges } from './program-changes.js';
import { changesAfterExpiry } from './stuck-changes.js';
import { firedTimer, renumberTimers, repeatFiring, repeatTimerChange } from './timers.js';

/** Applies a batch's changes and events in a transaction of the fork, without running the code that produced them. */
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
