// A batch does not record whether expiry or the transaction body deleted an expired row. If expiry cannot delete the
// row in the fork, it is assumed to have failed in the store too, so the body deleted the row.

import { equalRows } from '../../../codecs/values/unknown-fields.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../../log/batch.js';
import { rowId } from '../../../log/streams/net-changes.js';
import type { FullParts } from '../../../store/full-parts.js';
import { programChanges, programTableChanges } from './program-changes.js';

/** Like `programChanges`, plus rows that expiry cannot delete. Call it after expiry, before any other write. */
export function changesAfterExpiry(parts: FullParts, batch: AnyBatch): readonly AnyChange[] {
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
