import type { Table } from 'memoir';

import { columnsOf } from '../csv/columns.js';
import type { Library } from '../data/definitions.js';
import type { Row, TableSchema } from '../data/schema.js';
import { isMemoirError } from '../failure.js';

/** What a file must have for a table, and what becomes of its rows. */
export interface TableInput {
  readonly table: TableSchema;
  /** Returns a row as it would be stored, to compare it with the stored one. One that is refused stays as it is. */
  readonly complete: (row: Row) => Row;
}

/** A Standard Schema may have defaults, so it decides itself whether a field other than the key can be missing. */
export function inputOf({ memoir }: Library, table: TableSchema, definition: Table | undefined): TableInput {
  const schema = definition?.schema;
  if (schema === undefined) return { table, complete: (row) => row };
  const coder = memoir.valueCoder(schema);
  const complete = (row: Row): Row => {
    try {
      return coder.decode(coder.encode(row)) as Row;
    } catch (error) {
      if (isMemoirError(error)) return row;
      throw error;
    }
  };
  if (table.row.kind !== 'record') return { table, complete };
  const columns = columnsOf(table);
  const fields = table.row.fields.map((field, i) => (columns[i]!.isRequired ? { ...field, optional: true } : field));
  return { table: { ...table, row: { ...table.row, fields } }, complete };
}
