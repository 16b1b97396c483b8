// A batch does not say whether expiry or its body has deleted an expired row. The fork shows it: if its own expiry has
// failed to delete the row, that of the store has failed, too.

import { equalRows } from '../../../codecs/values/unknown-fields.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../../log/batch.js';
import { rowId } from '../../../log/streams/net-changes.js';
import type { FullParts } from '../../../store/full-parts.js';
import { programChanges, programTableChanges } from './program-changes.js';

/** As `programChanges`, in a transaction of the fork that has begun with its expiry, and has written nothing else. */
export function changesAfterExpiry(parts: FullParts, batch: AnyBatch): readonly AnyChange[] {
  const ofBody = programChanges(parts, batch);
  if (!parts.expirer.hasStuckRows) return ofBody;
  const untouched = programTableChanges(parts, batch).filter(({ table, key, before }) =>
    equalRows(before, parts.engine.tables.get(table)!.rowByKey(tupleOf(key))),
  );
  const written = new Set(ofBody.map(idOf));
  // The store has cleared a reference, so the row is stuck only in the fork.
  if (untouched.some((one) => one.after !== undefined && !written.has(idOf(one)))) return ofBody;
  const taken = new Set(untouched.map(idOf));
  return [...untouched, ...ofBody.filter((one) => !taken.has(idOf(one)))];
}

function idOf({ table, key }: AnyChange): string {
  return rowId(table, tupleOf(key));
}
