import { LineWriter, printable, type Terminal } from './terminal.js';
import { cutToWidth, padToWidth, textWidth } from './text-width.js';

/** The widths of columns come from this many rows; the rest are printed as they are read. */
const ROWS_MEASURED = 200;
const WIDTH_MAX = 40;

/** Prints rows in columns. On a terminal, long lines are cut. Returns the number of rows. */
export async function printTable(
  terminal: Terminal,
  header: readonly string[],
  rows: Iterable<readonly string[]> | AsyncIterable<readonly string[]>,
): Promise<number> {
  const lines = new LineWriter(terminal);
  const measured: (readonly string[])[] = [header.map(printable)];
  let widths: readonly number[] | undefined;
  let count = 0;
  const print = async (cells: readonly string[]): Promise<void> => {
    const text = cells
      .map((cell, i) => padToWidth(cell, widths![i]!))
      .join('  ')
      .trimEnd();
    await lines.line(cutToWidth(text, terminal.columns ?? Infinity));
  };
  const printMeasured = async (): Promise<void> => {
    widths = measured[0]!.map((_, i) =>
      Math.min(WIDTH_MAX, Math.max(...measured.map((cells) => textWidth(cells[i]!)))),
    );
    for (const cells of measured) await print(cells);
  };
  for await (const row of rows) {
    const cells = row.map(printable);
    count++;
    if (widths !== undefined) await print(cells);
    else if (measured.push(cells) > ROWS_MEASURED) await printMeasured();
  }
  if (widths === undefined) await printMeasured();
  await lines.end();
  return count;
}

/** Longer values are cut on a terminal. */
const LENGTH_MAX = 200;

/** As `dataText`, cut if it is too long for a terminal. Elsewhere, and with `--json`, values are whole. */
export function shownText({ columns }: Pick<Terminal, 'columns'>, value: unknown): string {
  const text = dataText(value);
  if (columns === undefined || text.length <= LENGTH_MAX) return text;
  return `${text.slice(0, LENGTH_MAX).toWellFormed()}… (${text.length} characters)`;
}

/** A value for people: strings as they are, and the rest much like JSON. */
export function textOf(value: unknown): string {
  if (value === undefined) return '';
  return typeof value === 'string' ? value : dataText(value);
}

/** As `textOf`, but strings are in quotes. */
export function dataText(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64url');
  if (Array.isArray(value)) return `[${value.map(dataText).join(', ')}]`;
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = Object.entries(value).filter(([, item]) => item !== undefined);
  return `{ ${fields.map(([name, item]) => `${name}: ${dataText(item)}`).join(', ')} }`;
}
