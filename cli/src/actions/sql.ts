import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import { LineWriter, type Terminal } from '../output/terminal.js';
import { printTable, textOf } from '../output/text-table.js';
import { jsonRow } from '../sql/json-row.js';
import { LIMITS } from '../sql/limits.js';
import { prepare } from '../sql/prepare.js';
import { POINT_COLUMNS, printSeries, type SeriesOptions } from './sql-series.js';

interface Options extends DataOptions, SeriesOptions {
  readonly at?: string;
}

export async function runSql(terminal: Terminal, data: string, statement: string, options: Options): Promise<void> {
  const { every, from, to } = options;
  if (every === undefined && (from ?? to) !== undefined)
    throw new Failure(EXIT.usage, '--from and --to are for a series: add --every, or use --at for one moment');
  if (every === undefined && options.timeZone !== undefined)
    throw new Failure(
      EXIT.usage,
      '--time-zone is for a series: add --every, or write the time of --at with its offset',
    );
  const source = await Source.open(terminal, data, options);
  const text = statement === '-' ? await readStatement(terminal) : statement;
  const prepared = await prepare(text, source.schema.tables, every === undefined ? [] : POINT_COLUMNS);
  if (every !== undefined) return printSeries(terminal, source, prepared, { ...options, every });
  const at = options.at === undefined ? undefined : await source.offsetAt(options.at);
  await source.view(prepared.tables, at, async (view) => {
    const rows = prepared.rows(view, options.maxSteps);
    const names = prepared.columns.map(({ name }) => name);
    if (options.json !== true) return void (await printTable(terminal, names, cellsOf(rows)));
    const lines = new LineWriter(terminal);
    const toJson = jsonRow(prepared.columns);
    for (const row of rows) await lines.line(toJson(row));
    await lines.end();
  });
}

/** Reads standard input, but no further than is needed to see that it is too long. */
async function readStatement({ input }: Terminal): Promise<string> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let text = '';
  const decode = (bytes?: Uint8Array): string => {
    try {
      return decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      throw new Failure(EXIT.usage, 'the statement is not in UTF-8');
    }
  };
  for await (const bytes of input) {
    text += decode(bytes);
    if (text.length > LIMITS.length) return text;
  }
  return text + decode();
}

function* cellsOf(rows: Iterable<readonly unknown[]>): Generator<readonly string[]> {
  for (const row of rows) yield row.map(textOf);
}
