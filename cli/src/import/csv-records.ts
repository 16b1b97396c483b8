import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import { parse, type CastingContext } from 'csv-parse';

import { EXIT, Failure } from '../failure.js';
import { csvOptions } from './csv-header.js';
import type { InputFile } from './input-file.js';
import { tooLong } from './input-rows.js';
import { areQuotesInDoubt, QuotedCellSearch, type Quotes } from './tsv-quotes.js';

/** A cell without quotes that begins or ends with a space. */
class SpacedCell {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Cell = string | SpacedCell;

export function textOf(cell: Cell): string {
  return typeof cell === 'string' ? cell : cell.text;
}

export interface CsvRecord {
  readonly cells: readonly Cell[];
  readonly line: number;
  /** A later line, if cells have line breaks. */
  readonly lastLine: number;
  /** Whether a cell begins with a quote, and goes on after the next one. */
  readonly hasStrayQuote: boolean;
}

export interface RecordOptions {
  readonly separator: string;
  readonly quotes: Quotes | undefined;
  readonly lengthMax: number;
  /** Whether a quote after spaces begins a cell. */
  readonly skipsSpaces: boolean;
}

/** Four times the columns of a spreadsheet. */
const CELLS_MAX = 2 ** 16;
/** More than the streams buffer, so the library has read all earlier lines when a line has grown this long. */
const LONG_LINE = 2 ** 20;

/** The records of a file. @param findsSpaces whether to return `SpacedCell`s @throws `Failure` with the line */
export async function* recordsIn(
  file: InputFile,
  options: RecordOptions,
  findsSpaces = false,
): AsyncGenerator<CsvRecord> {
  const cast = (text: string, { quoting }: CastingContext): Cell =>
    quoting || text === text.trim() ? text : new SpacedCell(text);
  const own = { raw: true, ltrim: options.skipsSpaces, skip_records_with_error: true };
  const common = csvOptions(options.separator, options.quotes);
  const search = areQuotesInDoubt(options.separator, options.quotes) ? new QuotedCellSearch(file.name) : undefined;
  const parser = parse({ ...common, ...own, ...(findsSpaces && { cast }) });
  // Problems queue up behind the records, whose lines are counted here. The library has only this one left to report.
  parser.on('skip', () => parser.push('has a quote that is never closed'));
  // The library's own limit does not count separators, and its types lack the record that it is reading.
  const { state } = parser as unknown as { state: { record: readonly Cell[] } };
  async function* limitedText(): AsyncGenerator<string> {
    let records = 0;
    let length = 0;
    for await (const piece of readAhead(file.text(), options.lengthMax)) {
      if (piece === undefined) return void parser.push(tooLong(options.lengthMax));
      yield piece;
      if (state.record.length > CELLS_MAX) return void parser.push(`has more than ${CELLS_MAX} cells`);
      length = parser.info.records === records ? length + piece.length : 0;
      records = parser.info.records;
      if (length > options.lengthMax) return void parser.push(`${tooLong(options.lengthMax)}, or an open quote`);
    }
  }
  // The loop gets the error.
  pipeline(Readable.from(limitedText()), parser).catch(() => undefined);
  let line = 1;
  for await (const found of parser as AsyncIterable<string | { record: readonly Cell[]; raw: string }>) {
    if (typeof found === 'string') throw invalidCsv(file, line, found);
    const { record: cells, raw } = found;
    if (search !== undefined) for (const cell of cells) search.check(textOf(cell), line);
    const lastLine = line + lineBreaksIn(cells);
    yield { cells, line, lastLine, hasStrayQuote: common.quote !== null && hasStrayQuote(cells, raw) };
    line = lastLine + 1;
  }
}

/** Holds a long line back until it ends, since parsing is slow. Yields undefined in place of one that is too long. */
async function* readAhead(text: AsyncIterable<string>, lengthMax: number): AsyncGenerator<string | undefined> {
  const held: string[] = [];
  let length = 0;
  for await (const piece of text) {
    held.push(piece);
    length = piece.includes('\n') || piece.includes('\r') ? 0 : length + piece.length;
    if (length > lengthMax) return yield undefined;
    if (length <= LONG_LINE) yield* held.splice(0);
  }
  yield* held;
}

/** For a problem that leaves the following rows in doubt, so that `--skip-refused` cannot help. */
export function invalidCsv(file: InputFile, line: number, problem: string): Failure {
  return new Failure(EXIT.usage, `${file.name} is not valid CSV, so nothing was imported: line ${line} ${problem}`);
}

/** The library leaves the first quote in such a cell. A proper cell with the same text has its quotes doubled. */
function hasStrayQuote(cells: readonly Cell[], raw: string): boolean {
  let at = 0;
  for (const cell of cells) {
    const text = textOf(cell);
    if (!text.startsWith('"')) continue;
    at = raw.indexOf(`"${text.replaceAll('"', '""')}"`, at) + 1;
    if (at === 0) return true;
  }
  return false;
}

function lineBreaksIn(cells: readonly Cell[]): number {
  let breaks = 0;
  for (const cell of cells) {
    const text = textOf(cell);
    if (text.includes('\n') || text.includes('\r')) breaks += text.split(/\r\n|\r|\n/).length - 1;
  }
  return breaks;
}
