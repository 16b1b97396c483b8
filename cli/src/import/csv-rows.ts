import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import { CsvError, parse, type CastingContext } from 'csv-parse';

import { columnsOf, readingOf, type CellStyle, type Column } from '../csv/columns.js';
import { decimalMarkOf, isAmbiguous } from '../csv/numbers.js';
import { EXIT, Failure } from '../failure.js';
import { ValueProblem } from '../output/json-values.js';
import type { TableSchema } from '../data/schema.js';
import { optionsAdvice } from './advice.js';
import { csvOptions, findHeader, type Header, type HeaderOptions } from './csv-header.js';
import { beginningOf, type InputFile } from './input-file.js';
import type { InputRow } from './input-rows.js';

export interface CsvStyle extends Omit<CellStyle, 'separator'>, HeaderOptions {
  /** Whether spaces at the ends of a text belong to it. */
  readonly spaces?: 'keep' | 'trim' | undefined;
}

/** Enough for a title, a header and a few rows. */
const BEGINNING_LENGTH = 2 ** 16;

/** After a header that does not fit, this many lines are still read, to name the options that they need. */
const LINES_PREVIEWED = 1000;

/** A cell without quotes that begins or ends with a space. */
class SpacedCell {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Cell = string | SpacedCell;

/** Reads the rows of a CSV file. */
export async function* csvRows(file: InputFile, table: TableSchema, style: CsvStyle): AsyncGenerator<InputRow> {
  const columns = columnsOf(table, readingOf(style));
  const header = findHeader(await beginningOf(file.text(), BEGINNING_LENGTH), columns, style, file.name);
  const rows = rowsAfter(header, file, style);
  if (header.problem === undefined) return yield* rows;
  const needs = new Set<string>();
  try {
    for await (const found of rows) {
      if (found.line > LINES_PREVIEWED) break;
      if (found.problem !== undefined) for (const option of found.needs ?? []) needs.add(option);
    }
  } catch (error) {
    // The header may be the reason why the rest is not valid CSV.
    if (!(error instanceof Failure)) throw error;
  }
  throw new Failure(EXIT.usage, header.problem + optionsAdvice(needs));
}

async function* rowsAfter(header: Header, file: InputFile, style: CsvStyle): AsyncGenerator<InputRow, void> {
  const reader = new RowReader(header, style);
  let done = header.skipped;
  // It takes the CSV library three times as long to tell which cells have quotes, and few files need to know.
  for (const hasQuotes of [false, true]) {
    let index = 0;
    let line = 1;
    for await (const record of records(file, header.separator, hasQuotes)) {
      if (index++ >= done) {
        if (!hasQuotes && reader.needsQuotes(record)) break;
        done = index;
        if (reader.needsDecimalMarks(record)) reader.decimalMarks = await decimalMarksIn(file, header);
        if (!reader.isBlank(record)) yield reader.rowOf(record, line);
      }
      line += linesIn(record);
    }
    if (index === done) return;
  }
}

async function* records(file: InputFile, separator: string, hasQuotes: boolean): AsyncGenerator<readonly Cell[]> {
  const cast = (text: string, { quoting }: CastingContext): Cell =>
    quoting || text === text.trim() ? text : new SpacedCell(text);
  const parser = parse({ ...csvOptions(separator), ...(hasQuotes && { cast }) });
  // The loop gets the error.
  pipeline(Readable.from(file.text()), parser).catch(() => undefined);
  try {
    for await (const found of parser) yield found as readonly Cell[];
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new Failure(EXIT.usage, `${file.name} is not valid CSV: ${error.message}`);
  }
}

/** For each column of a file, the decimal mark that its numbers show, if they all show the same. */
async function decimalMarksIn(file: InputFile, header: Header): Promise<readonly CellStyle['decimal'][]> {
  const found = header.columns.map(() => new Set<CellStyle['decimal']>());
  let index = 0;
  for await (const record of records(file, header.separator, false)) {
    if (index++ < header.skipped) continue;
    for (const [i, column] of header.columns.entries()) {
      const mark = isNumeric(column) ? decimalMarkOf(textOf(record[i] ?? '')) : undefined;
      if (mark !== undefined) found[i]!.add(mark);
    }
  }
  return found.map((marks) => (marks.size === 1 ? [...marks][0] : undefined));
}

function isNumeric(column: Column | undefined): boolean {
  return column?.kind === 'number' || column?.kind === 'bigint';
}

function textOf(cell: Cell): string {
  return typeof cell === 'string' ? cell : cell.text;
}

/** A record has a line for each line break within its cells, and one more. */
function linesIn(record: readonly Cell[]): number {
  let lines = 1;
  for (const cell of record) {
    const text = textOf(cell);
    if (text.includes('\n') || text.includes('\r')) lines += text.split(/\r\n|\r|\n/).length - 1;
  }
  return lines;
}

/** Converts records to rows. */
class RowReader {
  /** The decimal mark of each column. Finding them takes a pass over the file, which few files need. */
  decimalMarks: readonly CellStyle['decimal'][] | undefined;
  readonly #columns: readonly (Column | undefined)[];
  readonly #style: CellStyle;
  readonly #spaces: CsvStyle['spaces'];

  constructor({ columns, isPadded, separator }: Header, style: CsvStyle) {
    this.#columns = columns;
    this.#style = { ...style, separator };
    this.#spaces = style.spaces ?? (isPadded ? 'trim' : undefined);
  }

  /** Whether spaces belong to a text only if it is in quotes. */
  needsQuotes(record: readonly Cell[]): boolean {
    if (this.#spaces === 'trim') return false;
    if (this.#spaces === 'keep' && record.some((cell) => textOf(cell).trim() !== '')) return false;
    return record.some((cell, i) => this.#columns[i]?.kind === 'text' && textOf(cell).trim() !== cell);
  }

  needsDecimalMarks(record: readonly Cell[]): boolean {
    return this.decimalMarks === undefined && record.some((cell, i) => this.#isAmbiguous(textOf(cell), i));
  }

  /** Whether a record is blank. Quoted spaces count as text, which can be a key. */
  isBlank(record: readonly Cell[]): boolean {
    return record.every((cell, i) => {
      const keepsSpaces = typeof cell === 'string' && this.#columns[i]?.kind === 'text' && this.#spaces !== 'trim';
      return (keepsSpaces ? cell : textOf(cell).trim()) === '';
    });
  }

  rowOf(record: readonly Cell[], line: number): InputRow {
    const width = this.#columns.length;
    if (record.length > width && record.slice(width).some((cell) => textOf(cell).trim() !== ''))
      return { line, problem: `has ${record.length} cells, and the header ${width}` };
    const row: Record<string, unknown> = {};
    const problems: ValueProblem[] = [];
    for (const [i, column] of this.#columns.entries()) {
      if (column === undefined) continue;
      try {
        const text = this.#trimmed(record[i] ?? '', column);
        const style = this.#isAmbiguous(text, i) ? { ...this.#style, decimal: this.decimalMarks?.[i] } : this.#style;
        const value = column.read(text, style);
        if (value !== undefined) row[column.name] = value;
      } catch (error) {
        if (!(error instanceof ValueProblem)) throw error;
        problems.push(error.within(column.name));
      }
    }
    if (problems.length === 0) return { line, row };
    const problem = problems.map(({ path, message }) => `${path} ${message}`).join('. ');
    return { line, problem, needs: problems.flatMap(({ needs }) => needs) };
  }

  #isAmbiguous(text: string, column: number): boolean {
    const { decimal, separator } = this.#style;
    return decimal === undefined && isNumeric(this.#columns[column]) && isAmbiguous(text, separator);
  }

  #trimmed(cell: Cell, { kind }: Column): string {
    const text = textOf(cell);
    if (kind !== 'text' || this.#spaces === 'trim') return text.trim();
    if (typeof cell === 'string' || this.#spaces === 'keep') return text;
    if (text.trim() === '') return '';
    throw new ValueProblem(`is ${JSON.stringify(text)}: say --spaces trim or keep`, ['--spaces <trim|keep>']);
  }
}
