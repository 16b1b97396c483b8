import type { SqlRunner } from 'memoir/inspector';

import type { TableSchema } from '../data/schema.js';

/** Runs the statements of the inspector. It loads the parser for the first one. */
export function sqlRunner(tables: readonly TableSchema[]): SqlRunner {
  return async (text, view) => {
    const { prepare } = await import('./prepare.js');
    const prepared = await prepare(text, tables);
    const rowsIn = (other: object) => prepared.rows(other);
    const { columns, groupColumns } = prepared;
    return { columns: columns.map(({ name }) => name), groupColumns, rows: rowsIn(view), rowsIn };
  };
}
