// The erased form of a message that was emitted before an erasure. It has the values of the rewritten batch, but keeps
// the message's own selection, because `where` and the later messages refer to the original rows.
//
// A copy stays correct: the last change of each row either is a deletion, which is always kept, or has the current row,
// which is kept too, or is followed by a batch or a load that has the row.

import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { batchForCaller } from '../../../log/batches/defensive-copies.js';
import { rowOf } from '../delivery/ack-window.js';
import { firstStale } from '../positions/copy-validity.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import { withoutOldRow } from './erased-changes.js';
import type { AnyMessage } from '../subscription-types.js';

/** @param stored the message's batch, as the log has it after the erasure */
export function erasedMessage(parts: SubscriptionParts, message: AnyMessage, stored: AnyBatch): AnyMessage {
  const { id, meta, changes, events } = batchForCaller(stored, parts.settings);
  const types = new Set(message.events.map(({ type }) => type));
  return {
    ...message,
    id,
    meta,
    changes: erasedChanges(parts, message.changes, changes),
    events: events.filter(({ type }) => types.has(type)),
  };
}

/** @param stored the changes of the batch from which `selected` was taken, after the erasure */
export function erasedChanges(
  parts: SubscriptionParts,
  selected: readonly AnyChange[],
  stored: readonly AnyChange[],
): readonly AnyChange[] {
  const byRow = new Map(stored.map((change) => [rowOf(change), change]));
  return selected.flatMap((change) => erasedChange(parts, change, byRow.get(rowOf(change))) ?? []);
}

/** Returns a change of the same kind, or undefined if the erasure has removed the row that the change wrote. */
function erasedChange(parts: SubscriptionParts, change: AnyChange, stored?: AnyChange): AnyChange | undefined {
  let { after } = change;
  // A refolded projection can lose the history of a row that stays as it is. No later change brings that row.
  if (after !== undefined && !equalPlain(after, stored?.after) && firstStale(parts, [change]) !== undefined) {
    after = stored?.after;
    if (after === undefined) return undefined;
  }
  if (change.before === undefined) return { ...change, after };
  if (stored?.before === undefined || change.isErased === true) return withoutOldRow(parts, { ...change, after });
  return { ...change, before: stored.before, after };
}
