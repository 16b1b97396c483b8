import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { cloneData, freezePlain, getOwn } from '../../codecs/values/plain-data.js';
import { MemoirError } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { WriteContext } from './write-context.js';

/** The argument of the callback of `update`. The stored row cannot be modified through it. */
export function copyToUpdate(row: Row, table: TableDefinition, { updateCopy }: WriteContext): Row {
  if (table.isFlat) return { ...row };
  if (updateCopy === 'deep' || table.hasMutableValues) return cloneData(row);
  for (const name in row) freezePlain(row[name]);
  return { ...row };
}

/** Refuses `undefined` in a patch. System tables are exempt: memoir patches them. @throws `RowInvalid` */
export function refuseUndefined({ name: table, definition }: TableState, patch: Row): void {
  for (const path in patch) {
    if (patch[path] !== undefined) continue;
    if (systemTable({ name: table, primaryKey: definition.primaryKey }) !== undefined) return;
    const message =
      `an update of ${table} has undefined for ${path}. Leave the field out to keep its value. ` +
      `To clear it, pass a function: update(key, ({ ${path}, ...rest }) => rest)`;
    throw new MemoirError('RowInvalid', message, { reason: 'UndefinedInPatch', table, path });
  }
}

/** Warns of each stored value that a schema has replaced by its default because `given` has `undefined` for it. */
export function warnOfRestoredDefaults(warn: Warn, table: string, given: Row, before: Row, after: Row): void {
  for (const path in given) {
    if (given[path] !== undefined) continue;
    const old = getOwn(before, path);
    const restored = getOwn(after, path);
    if (old === undefined || restored === undefined || equalPlain(old, restored)) continue;
    warn(
      'DefaultRestored',
      { table, path },
      () =>
        `an update of ${table} has undefined for ${path}, which replaces the stored value with the schema's default: ` +
        'leave the field out to keep the value, or pass the default itself',
    );
  }
}
