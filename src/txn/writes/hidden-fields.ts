// A user who saves a row as they have read it would erase the fields that are hidden from them, or reset them to their
// defaults. So while the handler of a served command runs, a write of a whole row may not remove such a field, nor
// set it to null, nor change it if it has a default. A default is never computed: `Date.now` differs between nodes.
//
// A whole row is the argument of `put`, or of an `insert` after a `delete` in the same command, or a patch for which
// `isWholeRow` is true. Smaller patches, the callback of `update`, undo, redo and `store.run` are not checked. Neither
// is a fallback such as Zod's `catch`, or a default that only the input's schema has.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { mayHaveDefault } from '../../codecs/standard-schema/schema-defaults.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { getOwn } from '../../codecs/values/plain-data.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { MemoirError } from '../../platform/errors.js';
import type { WriteContext } from './write-context.js';

/**
 * @param given the row before the table's schema has added its defaults
 * @throws `HiddenFieldRemoved`
 */
export function refuseLostFields(
  { engine, hidden, lazyWrites }: WriteContext,
  table: TableState,
  slot: number,
  given: Row,
): void {
  if (slot < 0) return;
  const { fields } = hidden!;
  const { schema } = table.definition;
  const since = Math.max(hidden!.since, lazyWrites?.endFor(table.name) ?? 0);
  const replaced = table.rows.at(slot) ?? engine.rowBeforeWrite(table, slot, since);
  if (replaced === undefined) return;
  for (const [name, path] of fields) {
    const stored = name === table.name ? getOwn(replaced, path) : undefined;
    const value = getOwn(given, path);
    if (stored === undefined || equalPlain(stored, value)) continue;
    const isRemoved = value === undefined || value === null;
    if (!isRemoved && (schema === undefined || !mayHaveDefault(schema, path))) continue;
    const message =
      `a command would write a whole row of ${name} without the stored value of ${path}, which is hidden from its ` +
      `user. To keep the value, call update(key, fields) without ${path}. To change or remove it, call ` +
      `update(key, (row) => ({ ...row, ${path} })) or update(key, ({ ${path}, ...rest }) => rest)`;
    throw new MemoirError('HiddenFieldRemoved', message, { table: name, path });
  }
}

/** True if a patch has a field of the primary key, or all other fields of the stored row that the user sees. */
export function isWholeRow({ hidden }: WriteContext, table: TableState, stored: Row, patch: Row): boolean {
  const { primaryKey } = table.definition;
  const isPatched = (field: string): boolean => Object.hasOwn(patch, field);
  const isHidden = (field: string): boolean =>
    hidden!.fields.some(([name, one]) => name === table.name && one === field);
  const visible = Object.keys(stored).filter((field) => !primaryKey.includes(field) && !isHidden(field));
  return primaryKey.some(isPatched) || (visible.length > 0 && visible.every(isPatched));
}
