import { parse } from 'csv-parse/sync';

import { columnFor, type NameMap } from '../csv/column-names.js';
import type { Column } from '../csv/columns.js';
import { headerOf } from '../csv/csv-text.js';
import { EXIT, Failure } from '../failure.js';
import { areQuotesInDoubt, type Quotes } from './tsv-quotes.js';

/** How the columns of a file map to the columns of a table. */
export interface Header {
  readonly separator: string;
  /** The number of records before the first row of data, the header included. */
  readonly skipped: number;
  /** For each column of the file, the matching column of the table; undefined if it is left out. */
  readonly columns: readonly (Column | undefined)[];
  /** Whether there is a space after each separator, which then belongs to no value. */
  readonly isPadded: boolean;
  /** Why the columns do not fit the table, with the remedies. */
  readonly problem?: string;
}

export interface HeaderOptions {
  readonly separator?: string | undefined;
  readonly quotes?: Quotes | undefined;
  /** The fields of the columns, in a file without a header. */
  readonly columns?: readonly string[] | undefined;
  readonly map: NameMap;
}

const SEPARATORS = [',', ';', '\t', '|'];
/** The number of records that are searched for a header. */
const RECORDS_SEARCHED = 50;

/**
 * The number of cells that each row must have. Some programs end every row with empty cells: those count if most of
 * the first rows have them.
 */
export function rowWidth(beginning: string, { separator, skipped, columns }: Header, quotes?: Quotes): number {
  const rows = recordsOf(beginning, separator, quotes, skipped + RECORDS_SEARCHED)
    .slice(skipped)
    .filter((cells) => cells.some((cell) => cell !== ''));
  const isUsual = (width: number): boolean => rows.filter(({ length }) => length === width).length > rows.length / 2;
  const isPadded = (cells: readonly string[]): boolean =>
    cells.length > columns.length && cells.slice(columns.length).every((cell) => cell.trim() === '');
  return rows.find((cells) => isPadded(cells) && isUsual(cells.length))?.length ?? columns.length;
}

/** Finds the header, which may have a title above it, and with it the separator. */
export function findHeader(beginning: string, table: readonly Column[], options: HeaderOptions, name: string): Header {
  const usual = /\.(tsv|tab)$/i.test(name) ? '\t' : ',';
  // The header of an export is not searched for: its names can look like anything else.
  const isDefault = options.columns === undefined && options.map.size === 0 && (options.separator ?? usual) === ',';
  if (isDefault && beginning.startsWith(headerOf(table)))
    return { separator: ',', skipped: 1, columns: table, isPadded: false };
  // Excel takes the separator from a first line of this form.
  const hint = /^sep=(.)\r?\n?$/m.exec(beginning.split(/(?<=\n|\r(?!\n))/, 1)[0]!)?.[1];
  const given = options.separator ?? hint;
  // If all separators fit, as in a file with one column, the first one wins.
  const separators = given === undefined ? [...new Set([usual, ...SEPARATORS])] : [given];
  const found = separators.flatMap((separator) => {
    const records = recordsOf(beginning, separator, options.quotes);
    return options.columns === undefined
      ? headersIn(records, separator, table, options.map)
      : [withoutHeader(options.columns, separator, table, records)];
  });
  // The lines after a header are rows, even if one of them would be a better header.
  const headers = found.filter(({ columns }) => isHeader(columns, table));
  const last = Math.min(...headers.map(({ skipped }) => skipped));
  const [best] = found
    .filter(({ skipped }) => skipped <= last)
    .sort((a, b) => b.matches - a.matches || b.width - a.width);
  if (best === undefined) throw noHeader(name, beginning, table);
  const problems = problemsOf(best, table);
  return problems.length === 0 ? best : { ...best, problem: `${name} ${problems.join('. It ')}` };
}

/** A title may have the name of one column. A header has more, or all that the rows need. */
function isHeader(columns: Header['columns'], table: readonly Column[]): boolean {
  const named = table.filter((column) => columns.includes(column));
  return named.length > 1 || table.every((column) => !column.isRequired || named.includes(column));
}

interface Candidate extends Header {
  readonly matches: number;
  readonly width: number;
  /** The column names that the table does not have. */
  readonly unknown: readonly string[];
}

function recordsOf(
  beginning: string,
  separator: string,
  quotes: Quotes | undefined,
  to = RECORDS_SEARCHED,
): readonly (readonly string[])[] {
  const options = csvOptions(separator, quotes);
  try {
    const records: string[][] = parse(beginning, { ...options, to });
    if (!areQuotesInDoubt(separator, quotes)) return records;
    // Find a header in quotes too, so that the error about the file names `--quotes`.
    return records.map((cells) => cells.map((cell) => cell.replace(/^"(.*)"$/, '$1')));
  } catch {
    // A quote that is not closed in this part of the file, or with this separator.
    const complete: string[][] = parse(beginning, { ...options, skip_records_with_error: true });
    const lines: string[][] = parse(beginning, { ...options, quote: null, to });
    return [...complete, ...lines.slice(complete.length)];
  }
}

/** How the CSV library reads any file. A title can have any cells and quotes, so those of rows are checked later. */
export function csvOptions(separator: string, quotes: Quotes | undefined) {
  return {
    delimiter: separator,
    quote: quotes === 'data' || areQuotesInDoubt(separator, quotes) ? null : '"',
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    relax_quotes: true,
  };
}

function headersIn(
  records: readonly (readonly string[])[],
  separator: string,
  table: readonly Column[],
  map: HeaderOptions['map'],
): readonly Candidate[] {
  return records.flatMap((cells, i): readonly Candidate[] => {
    const columns = cells.map((cell) => columnFor(cell, table, map));
    const known = columns.filter((column) => column !== undefined && column !== 'left out');
    const hasKey = table.filter(({ isRequired }) => isRequired).some((column) => known.includes(column));
    if (known.length === 0 || (!hasKey && known.length < cells.length / 2)) return [];
    const unknown = cells
      .filter((cell, at) => columns[at] === undefined && cell.trim() !== '')
      .map((cell) => cell.trim());
    const isPadded = cells.length > 1 && cells.slice(1).every((cell) => cell.startsWith(' '));
    const width = cells.findLastIndex((cell) => cell.trim() !== '') + 1;
    const found = columns.slice(0, width).map((column) => (column === 'left out' ? undefined : column));
    return [{ separator, skipped: i + 1, columns: found, isPadded, matches: known.length, width, unknown }];
  });
}

/**
 * Whether a line above the header is a title: one value, a sentence with a space after each separator, a label that
 * ends with a colon, or a label with values for at most half of the other columns. Unlike most keys, such a label has
 * no digit in its first word.
 */
export function isTitle(cells: readonly string[], { columns, isPadded }: Header): boolean {
  if (!isPadded && cells.slice(1).every((cell) => cell === '' || cell.startsWith(' '))) return true;
  const [label = '', ...values] = cells.map((cell) => cell.trim()).filter((cell) => cell !== '');
  if (values.length === 0 || label.endsWith(':')) return true;
  return !/^\S*\d/.test(label) && values.length <= (columns.length - 1) / 2;
}

function withoutHeader(
  names: readonly string[],
  separator: string,
  table: readonly Column[],
  records: readonly (readonly string[])[],
): Candidate {
  const columns = names.map((name) => {
    const column = table.find((one) => one.name === name);
    if (column !== undefined || name === '') return column;
    throw new Failure(
      EXIT.usage,
      `--columns: the table has no field ${name}; it has ${table.map((one) => one.name).join(', ')}`,
    );
  });
  const matches = records.filter((cells) => cells.length === names.length).length;
  return { separator, skipped: 0, columns, isPadded: false, matches, width: names.length, unknown: [] };
}

function problemsOf({ columns, unknown }: Candidate, table: readonly Column[]): readonly string[] {
  const twice = table.filter((column) => columns.indexOf(column) !== columns.lastIndexOf(column));
  const missing = table.filter((column) => column.isRequired && !columns.includes(column));
  return [
    ...unknown.map((name) => {
      const advice = `say --map "${name}=FIELD", or --map "${name}=" to leave it out`;
      return `has the column ${name}, and the table no such field: ${advice}`;
    }),
    ...twice.map(({ name }) => `has two columns for ${name}: leave one out with --map "COLUMN="`),
    ...missing.map(({ name }) => `has no column for ${name}, which every row needs: say --map "COLUMN=${name}"`),
  ];
}

function noHeader(name: string, beginning: string, table: readonly Column[]): Failure {
  if (beginning.trim() === '') return new Failure(EXIT.usage, `${name} is empty`);
  const fields = table.map((column) => column.name).join(',');
  return new Failure(
    EXIT.usage,
    `${name} has no line with the names of the columns: add one, such as ${fields}, or say --columns ${fields}`,
  );
}
