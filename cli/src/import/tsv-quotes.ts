// In TSV, a quote is data (IANA text/tab-separated-values). But spreadsheets save TSV with the quotes of CSV.
// The two readings differ only if a cell is quoted as in CSV, so a file with such a cell needs the option `--quotes`.

import { EXIT, Failure } from '../failure.js';

export type Quotes = 'data' | 'csv';

/** True if quotes are read as data, but only as long as the file has no quoted cell. */
export function areQuotesInDoubt(separator: string, quotes: Quotes | undefined): boolean {
  return separator === '\t' && quotes === undefined;
}

export class QuotesAmbiguous extends Failure {
  constructor(file: string, line: number) {
    super(
      EXIT.usage,
      `${file} has tabs between its columns, and a cell in quotes in line ${line}, so nothing was imported. If a ` +
        'spreadsheet has saved the file, say --quotes csv. If the quotes belong to the text, say --quotes data',
    );
  }
}

/** Searches cells that were read with quotes as data for one that CSV would read as quoted. */
export class QuotedCellSearch {
  readonly #file: string;
  /** The line of a quote that began a cell, until another quote follows. Tabs and line breaks may lie between. */
  #openedIn: number | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** Call with each cell of the file. @throws `QuotesAmbiguous` */
  check(cell: string, line: number): void {
    if (this.#openedIn !== undefined) this.#continueWith(cell, this.#openedIn);
    if (this.#openedIn === undefined && cell.startsWith('"')) this.#continueWith(cell.slice(1), line);
  }

  #continueWith(text: string, openedIn: number): void {
    const rest = text.replaceAll('""', '');
    const at = rest.indexOf('"');
    if (at >= 0 && at === rest.length - 1) throw new QuotesAmbiguous(this.#file, openedIn);
    this.#openedIn = at < 0 ? openedIn : undefined;
  }
}
