// A user who saves a row as they have read it would erase the fields that are hidden from them. So while the handler of
// a served command runs, `put` and `insert` refuse to replace a row with one that lacks such a field. `update` is not
// checked: it starts from the stored row.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { getOwn } from '../../codecs/values/plain-data.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { MemoirError } from '../../platform/errors.js';
import type { WriteContext } from './write-context.js';

/**
 * @param given the row before the schema has added its defaults, which would overwrite the stored values
 * @throws `HiddenFieldRemoved`
 */
export function refuseRemovedFields(
  { engine, hidden, lateWrites }: WriteContext,
  table: TableState,
  slot: number,
  given: Row,
): void {
  if (slot < 0) return;
  const { fields } = hidden!;
  const since = Math.max(hidden!.since, lateWrites?.endFor(table.name) ?? 0);
  const replaced = table.rows.at(slot) ?? engine.rowBeforeWrite(table, slot, since);
  if (replaced === undefined) return;
  for (const [name, path] of fields) {
    if (name !== table.name || getOwn(replaced, path) === undefined || getOwn(given, path) !== undefined) continue;
    const message =
      `a command would replace a row of ${name} with one that lacks ${path}, which is hidden from its user. ` +
      `To keep the field, call update(key, fields). To remove it, call update(key, ({ ${path}, ...rest }) => rest)`;
    throw new MemoirError('HiddenFieldRemoved', message, { table: name, path });
  }
}
