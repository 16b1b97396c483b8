import { takeWhile } from 'rxjs';

import { timeline } from '../../../store/facade.js';
import type { SeriesAnswer, SeriesPoint } from '../answers.js';
import { DETAIL, shortened, textOf } from '../shown.js';
import { readAt, type Source } from '../source.js';
import type { SqlResult } from '../sql-runner.js';
import { WorkLimit } from '../work-limit.js';
import type { Span } from './series-span.js';
import { ignoreStale } from './up-to-date.js';

/** The maximum number of rows, and of numeric values, in a charted result. */
const VALUES_MAX = 50;

/** The numbers in the result of a statement through time. */
export async function sqlSeries(
  source: Source,
  run: (view: object) => SqlResult | Promise<SqlResult>,
  { from, every, to, end }: Span,
  signal: AbortSignal,
): Promise<SeriesAnswer> {
  const { columns, groupColumns = [], rowsIn } = await readAt(source, source.head, run);
  if (rowsIn === undefined) return { problem: 'To draw a statement, the option sql must return rowsIn.' };
  const query = (view: object): SeriesPoint['values'] => {
    try {
      return valuesOf(columns, groupColumns, rowsIn(view));
    } catch (error) {
      ignoreStale(error);
      return [];
    }
  };
  const points: SeriesPoint[] = [];
  if (from < end) {
    const work = new WorkLimit();
    await timeline(source as never, query, { from: new Date(from), to: new Date(end - 1), every })
      .pipe(takeWhile(() => !work.isOver && !signal.aborted, true))
      .forEach(({ offset, at, value }) => points.push({ offset, at, values: value }));
  }
  const next = from + points.length * every;
  if (next < end && points.length > 0) return { every, points, next: { from: next, every, to } };
  return { every, points: [...points, { offset: to, at: end, values: await readAt(source, to, query) }] };
}

/** Makes each number in a result a chart series, named after its column and the other values of its row. */
function valuesOf(
  columns: readonly string[],
  groupColumns: readonly string[],
  rows: Iterable<readonly unknown[]>,
): SeriesPoint['values'] {
  const values = new Map<string, number>();
  const isGroup = columns.map((column) => groupColumns.includes(column));
  let count = 0;
  for (const row of rows) {
    const labels = row.flatMap((value, i) => (isGroup[i] ? groupLabel(columns[i]!, value) : labelOf(value)));
    for (const [i, value] of row.entries()) {
      if (isGroup[i] || (typeof value !== 'bigint' && !Number.isFinite(value))) continue;
      const line = shortened([...labels, columns[i]].join(' · '), DETAIL.text);
      if (values.has(line))
        throw new Error(`Several rows have a value for "${line}": add them up, or select what they are grouped by.`);
      values.set(line, Number(value));
    }
    if (Math.max(++count, values.size) > VALUES_MAX)
      throw new Error(`The result has more than ${VALUES_MAX} rows or numbers: add them up, or use LIMIT.`);
  }
  return [...values];
}

function groupLabel(column: string, value: unknown): string {
  if (value === null) return `${column} is null`;
  if (typeof value === 'bigint' || typeof value === 'number') return `${column} = ${value}`;
  return value === '' ? `${column} = ''` : (labelOf(value)[0] ?? `${column} = ${textOf(value).replace(/\n */g, '')}`);
}

function labelOf(value: unknown): readonly string[] {
  if (value instanceof Date) return [value.toISOString()];
  return typeof value === 'string' || typeof value === 'boolean' ? [String(value)] : [];
}
