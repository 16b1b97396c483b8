import { namedColumns } from '../csv/column-names.js';
import { columnsOf, readingOf, type CellStyle, type Column } from '../csv/columns.js';
import { ROW_MARK } from '../csv/formulas.js';
import { decimalMarkOf, isAmbiguous } from '../csv/numbers.js';
import { EXIT, Failure } from '../failure.js';
import { ValueProblem } from '../output/json-values.js';
import type { TableSchema } from '../data/schema.js';
import { optionsAdvice } from './advice.js';
import { findHeader, isTitle, rowWidth, type Header, type HeaderOptions } from './csv-header.js';
import { invalidCsv, recordsIn, textOf, type Cell, type CsvRecord } from './csv-records.js';
import { beginningOf, type InputFile } from './input-file.js';
import type { InputRow } from './input-rows.js';
import { QuotesAmbiguous } from './tsv-quotes.js';

export interface CsvStyle extends Omit<CellStyle, 'separator'>, HeaderOptions {
  /** Whether spaces at the ends of a text belong to it. */
  readonly spaces?: 'keep' | 'trim' | undefined;
  readonly lengthMax: number;
  /** Is called with each line that is skipped as a title. */
  readonly onTitle?: ((line: number) => void) | undefined;
}

/** Enough for a title, a header and a few rows. */
const BEGINNING_LENGTH = 2 ** 16;

/** After a header that does not fit, this many lines are still read, to name the options that they need. */
const LINES_PREVIEWED = 1000;

const STRAY_QUOTE = 'has a stray quote: put the whole cell in quotes, and double the quotes within it';

/** Reads the rows of a CSV file. */
export async function* csvRows(file: InputFile, table: TableSchema, style: CsvStyle): AsyncGenerator<InputRow> {
  const columns = columnsOf(table, readingOf(style));
  const beginning = await beginningOf(file.text(), BEGINNING_LENGTH);
  const header = findHeader(beginning, columns, style, file.name);
  const reader = new RowReader(header, rowWidth(beginning, header, style.quotes), style);
  const rows = rowsIn(file, header, reader, columns, style);
  if (header.problem === undefined) return yield* rows;
  const needs = new Set<string>();
  try {
    for await (const found of rows) {
      if (found.line > LINES_PREVIEWED) break;
      if (found.problem !== undefined) for (const option of found.needs ?? []) needs.add(option);
    }
  } catch (error) {
    // The header may be the reason why the rest is not valid CSV.
    if (!(error instanceof Failure) || error instanceof QuotesAmbiguous) throw error;
  }
  throw new Failure(EXIT.usage, header.problem + optionsAdvice(needs));
}

async function* rowsIn(
  file: InputFile,
  header: Header,
  reader: RowReader,
  table: readonly Column[],
  style: CsvStyle,
): AsyncGenerator<InputRow, void> {
  const { quotes, lengthMax } = style;
  const options = { separator: header.separator, quotes, lengthMax, skipsSpaces: reader.trims };
  let done = 0;
  // It takes the CSV library three times as long to tell which cells have quotes, and few files need to know.
  for (const hasQuotes of [false, true]) {
    let index = 0;
    for await (const record of recordsIn(file, options, hasQuotes)) {
      if (++index <= done) continue;
      const { line, lastLine, hasStrayQuote } = record;
      const first = textOf(record.cells[0]!);
      const isMarked = first.startsWith(ROW_MARK);
      const cells = isMarked ? record.cells.with(0, first.slice(ROW_MARK.length)) : record.cells;
      if (hasStrayQuote && lastLine > line) throw invalidCsv(file, line, STRAY_QUOTE);
      if (index > header.skipped && !hasQuotes && reader.needsQuotes(cells)) break;
      done = index;
      if (index === header.skipped || reader.isBlank(cells)) continue;
      if (index < header.skipped) {
        if (isTitle(cells.map(textOf), header)) style.onTitle?.(line);
        else yield { line, problem: 'could be a row, but is above the header: move it below, or remove it' };
        continue;
      }
      if (reader.needsSurvey(cells)) reader.survey = await surveyOf(recordsIn(file, options), header);
      const names = isMarked ? undefined : namedColumns(cells.map(textOf), table, style.map);
      if (names?.some((column, i) => i < header.columns.length && column !== header.columns[i]) === true)
        throw invalidCsv(file, line, 'is a second header, with other columns: import each part as a file of its own');
      if (names !== undefined) yield { line, problem: 'is a second header: remove it' };
      else yield hasStrayQuote ? { line, problem: STRAY_QUOTE } : reader.rowOf(cells, record);
    }
    if (index === done) return;
  }
}

/** What only all rows together can tell. It takes a pass over the file, which few files need. */
interface Survey {
  /** For each column, the decimal mark that its numbers show, if they all show the same. */
  readonly decimalMarks: readonly CellStyle['decimal'][];
}

async function surveyOf(records: AsyncIterable<CsvRecord>, header: Header): Promise<Survey> {
  const found = header.columns.map(() => new Set<CellStyle['decimal']>());
  let index = 0;
  for await (const { cells } of records) {
    if (index++ < header.skipped || cells.length < header.columns.length) continue;
    for (const [i, column] of header.columns.entries()) {
      const mark = isNumeric(column) ? decimalMarkOf(textOf(cells[i]!)) : undefined;
      if (mark !== undefined) found[i]!.add(mark);
    }
  }
  return { decimalMarks: found.map((marks) => (marks.size === 1 ? [...marks][0] : undefined)) };
}

function isNumeric(column: Column | undefined): boolean {
  return column?.kind === 'number' || column?.kind === 'bigint';
}

/** Converts records to rows. */
class RowReader {
  survey: Survey | undefined;
  readonly #columns: readonly (Column | undefined)[];
  readonly #width: number;
  readonly #style: CellStyle;
  readonly #spaces: CsvStyle['spaces'];

  constructor({ columns, isPadded, separator }: Header, width: number, style: CsvStyle) {
    this.#columns = columns;
    this.#width = width;
    this.#style = { ...style, separator };
    this.#spaces = style.spaces ?? (isPadded ? 'trim' : undefined);
  }

  get trims(): boolean {
    return this.#spaces === 'trim';
  }

  /** Whether spaces belong to a text only if it is in quotes. */
  needsQuotes(record: readonly Cell[]): boolean {
    if (this.#spaces === 'trim') return false;
    if (this.#spaces === 'keep' && record.some((cell) => textOf(cell).trim() !== '')) return false;
    return record.some((cell, i) => this.#columns[i]?.kind === 'text' && textOf(cell).trim() !== cell);
  }

  needsSurvey(record: readonly Cell[]): boolean {
    return this.survey === undefined && record.some((cell, i) => this.#isAmbiguous(textOf(cell), i));
  }

  /** Whether a record is blank. Quoted spaces count as text, which can be a key. */
  isBlank(record: readonly Cell[]): boolean {
    return record.every((cell, i) => {
      const keepsSpaces = typeof cell === 'string' && this.#columns[i]?.kind === 'text' && this.#spaces !== 'trim';
      return (keepsSpaces ? cell : textOf(cell).trim()) === '';
    });
  }

  rowOf(cells: readonly Cell[], { line, lastLine }: CsvRecord): InputRow {
    const { length } = this.#columns;
    const hasExtraValue = cells.length > length && cells.slice(length).some((cell) => textOf(cell).trim() !== '');
    if (cells.length !== this.#width || hasExtraValue) {
      const expected = hasExtraValue || this.#width === length ? `the header ${length}` : `most rows ${this.#width}`;
      const end = lastLine > line ? `. Its quotes end in line ${lastLine}` : '';
      return { line, problem: `has ${cells.length} ${cells.length === 1 ? 'cell' : 'cells'}, and ${expected}${end}` };
    }
    const { row, problems } = this.#read(cells);
    if (problems.length === 0) return { line, row };
    const problem = problems.map(({ path, message }) => `${path} ${message}`).join('. ');
    return { line, problem, needs: problems.flatMap(({ needs }) => needs) };
  }

  #read(record: readonly Cell[]) {
    const given = this.#style;
    const row: Record<string, unknown> = {};
    const problems: ValueProblem[] = [];
    for (const [i, column] of this.#columns.entries()) {
      if (column === undefined) continue;
      try {
        const text = this.#trimmed(record[i]!, column);
        const style = this.#isAmbiguous(text, i) ? { ...given, decimal: this.survey?.decimalMarks[i] } : given;
        const value = column.read(text, style);
        if (value !== undefined) row[column.name] = value;
      } catch (error) {
        if (!(error instanceof ValueProblem)) throw error;
        problems.push(error.within(column.name));
      }
    }
    return { row, problems };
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
