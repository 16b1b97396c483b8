import type { RowTest } from 'memoir/inspector';

import { JsonValues } from '../output/json-values.js';
import { fieldsOf, type Row } from '../data/schema.js';
import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { LineWriter, type Terminal } from '../output/terminal.js';
import { printTable, textOf } from '../output/text-table.js';
import { parseWhere } from '../options/where.js';

interface Options extends DataOptions {
  readonly where?: string;
  readonly at?: string;
  readonly limit?: number;
  readonly json?: boolean;
}

export async function runRows(terminal: Terminal, data: string, name: string, options: Options): Promise<void> {
  const source = await Source.open(terminal, data, options);
  const { row } = source.table(name);
  const columns = fieldsOf(row).map((field) => field.name);
  const condition = options.where === undefined ? () => true : parseWhere(options.where, columns);
  const at = options.at === undefined ? undefined : await source.offsetAt(options.at);
  await source.rows(name, at, async (rows) => {
    const found = selected(rows, condition, options.limit);
    if (options.json === true) return await printJson(terminal, new JsonValues(row), found);
    await printTable(terminal, columns, cellsOf(found, columns));
  });
}

function* selected(rows: Iterable<Row>, condition: RowTest, limit = Infinity): Generator<Row> {
  let left = limit;
  if (left === 0) return;
  for (const row of rows) {
    if (!condition(row)) continue;
    yield row;
    if (--left === 0) return;
  }
}

function* cellsOf(rows: Iterable<Row>, columns: readonly string[]): Generator<readonly string[]> {
  for (const row of rows) yield columns.map((name) => textOf(row[name]));
}

async function printJson(terminal: Terminal, values: JsonValues, rows: Iterable<Row>): Promise<void> {
  const lines = new LineWriter(terminal);
  for (const row of rows) await lines.line(JSON.stringify(values.toJson(row)));
  await lines.end();
}
