import type { Row } from '../../codecs/definitions/index-definition.js';
import { Engine } from '../../engine/tables/engine.js';
import { checkStoredReferences } from './check-stored-references.js';
import type { LinkedTable } from './link-table.js';

/** Checks whether the rows that a new table will get refer to missing ones. @throws `RowInvalid` */
export function checkAddedRows(
  { tables }: Engine,
  name: string,
  { definition, references }: LinkedTable,
  rows: readonly Row[],
  onError: (error: unknown) => void,
): void {
  if (references.length === 0 || rows.length === 0) return;
  const added = new Engine(new Map([[name, definition]]));
  const table = added.tables.get(name)!;
  added.begin();
  for (const row of rows) {
    table.prepare(row);
    added.load(table, table.ensureSlot(table.keyOf(row), -1), row);
  }
  added.endTransaction();
  for (const _ of checkStoredReferences(new Map([...tables, [name, table]]), { all: references }, onError));
}
