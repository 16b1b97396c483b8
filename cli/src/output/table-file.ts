import { columnsOf } from '../csv/columns.js';
import { csvOf, headerOf, markRow, plainLine } from '../csv/csv-text.js';
import type { Row, TableSchema } from '../data/schema.js';
import { JsonValues } from './json-values.js';
import { LineWriter, type Terminal } from './terminal.js';

export type Format = 'csv' | 'plainCsv' | 'ndjson' | 'json';

/** Rows per call of the CSV library. */
const ROWS_AT_ONCE = 500;

/** Writes the rows of a table so that `import` reads them back equal; or a database does, for `plainCsv`. */
export function writeTable(terminal: Terminal, table: TableSchema, rows: Iterable<Row>, format: Format): Promise<void> {
  if (format === 'plainCsv') return writePlainCsv(terminal, table, rows);
  return format === 'csv' ? writeCsv(terminal, table, rows) : writeJson(terminal, table, rows, format);
}

async function writeCsv(terminal: Terminal, table: TableSchema, rows: Iterable<Row>): Promise<void> {
  const columns = columnsOf(table);
  await terminal.write(headerOf(columns));
  let lines: (readonly string[])[] = [];
  for (const row of rows) {
    const cells = columns.map((column) => column.write(fieldOf(row, column.name)));
    lines.push(markRow(cells, columns));
    if (lines.length < ROWS_AT_ONCE) continue;
    await terminal.write(csvOf(lines));
    lines = [];
  }
  await terminal.write(csvOf(lines));
}

async function writePlainCsv(terminal: Terminal, table: TableSchema, rows: Iterable<Row>): Promise<void> {
  const columns = columnsOf(table);
  const lines = new LineWriter(terminal);
  await lines.line(plainLine(columns.map(({ name }) => name)));
  for (const row of rows)
    await lines.line(plainLine(columns.map((column) => column.writePlain(fieldOf(row, column.name)))));
  await lines.end();
}

/** An absent field may have the name of an inherited property. */
function fieldOf(row: Row, name: string): unknown {
  return Object.hasOwn(row, name) ? row[name] : undefined;
}

async function writeJson(
  terminal: Terminal,
  table: TableSchema,
  rows: Iterable<Row>,
  format: 'ndjson' | 'json',
): Promise<void> {
  const values = new JsonValues(table.row);
  const lines = new LineWriter(terminal);
  if (format === 'ndjson') for (const row of rows) await lines.line(JSON.stringify(values.toJson(row)));
  else {
    let previous: string | undefined;
    await lines.line('[');
    for (const row of rows) {
      if (previous !== undefined) await lines.line(`${previous},`);
      previous = JSON.stringify(values.toJson(row));
    }
    if (previous !== undefined) await lines.line(previous);
    await lines.line(']');
  }
  await lines.end();
}
