import { equalRows } from '../../codecs/values/unknown-fields.js';
import { roleOf, type RoleSource, type TableRole } from '../../codecs/schema/table-roles.js';
import { tupleOf } from '../../log/batch.js';
import { rowId } from '../../log/streams/net-changes.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import type { TheirChange } from '../merge/merge-changes.js';
import { mergeFields } from '../merge/merge-fields.js';

/**
 * Combines the changes of each row, so that it has at most one conflict. Two changes stay separate if someone else
 * changed the same fields between them: undoing the net change would silently revert that work.
 */
export function joinChanges(parts: RoleSource, changes: readonly TheirChange[]): readonly TheirChange[] {
  const byRow = new Map<string, TheirChange[]>();
  for (const change of changes) {
    const ofRow = getOrInsert(byRow, rowId(change.table, tupleOf(change.key)), () => []);
    const last = ofRow.pop();
    ofRow.push(...(last === undefined ? [change] : join(last, change, roleOf(parts, change.table))));
  }
  return [...byRow.values()].flat();
}

function join(first: TheirChange, next: TheirChange, role: TableRole): readonly TheirChange[] {
  if (equalRows(first.after, next.before)) return [{ ...first, after: next.after }];
  if (role.merge === 'rows' || !first.after || !next.before || !next.after) return [first, next];
  const { merged, fields } = mergeFields(next.before, first.after, next.after);
  return fields.length === 0 ? [{ ...first, after: merged }] : [first, next];
}
