import { stringify } from 'csv-stringify/sync';

import { namedColumns, type NameMap } from './column-names.js';
import type { Column } from './columns.js';
import { mark, ROW_MARK } from './formulas.js';

/**
 * Lines end as in RFC 4180. Quotes keep spaces at the ends of a cell, and line breaks: by itself, the library quotes
 * only the line break that ends records.
 */
export function csvOf(lines: readonly (readonly string[])[]): string {
  return stringify(lines.map(withoutLeadingMinus), { record_delimiter: 'windows', quoted_match: /^\s|\s$|[\r\n]/ });
}

/** To a spreadsheet that does not split at commas, a line that begins with a negative number is one formula. */
function withoutLeadingMinus(cells: readonly string[]): readonly string[] {
  return cells.length > 1 && cells[0]!.startsWith('-') ? cells.with(0, ` ${cells[0]!}`) : cells;
}

/** The first line of an exported table. */
export function headerOf(columns: readonly Column[]): string {
  return csvOf([columns.map(({ name }) => mark(name))]);
}

const NO_MAP: NameMap = new Map();

/** Marks a row that an import would refuse as a second header. */
export function markRow(cells: readonly string[], columns: readonly Column[]): readonly string[] {
  const needsMark = cells[0]!.startsWith(ROW_MARK) || namedColumns(cells, columns, NO_MAP) !== undefined;
  return needsMark ? cells.with(0, ROW_MARK + cells[0]!) : cells;
}

/** Without quotes, PostgreSQL reads an empty cell as null, and a line `\.` as the end of the data. */
const NEEDS_QUOTES = /^$|^\\\.$|^\s|\s$|[",\r\n]/;

/** A line for a database, without its end. */
export function plainLine(cells: readonly (string | null)[]): string {
  const quoted = (cell: string): string => (NEEDS_QUOTES.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);
  return cells.map((cell) => (cell === null ? '' : quoted(cell))).join(',');
}
