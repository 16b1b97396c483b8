import { takeWhile } from 'rxjs';

import { timeline } from '../../../store/facade.js';
import type { SeriesAnswer, SeriesPoint } from '../answers.js';
import { CELL, cutText } from '../shown.js';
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
  const { columns, rowsIn } = await readAt(source, source.head, run);
  if (rowsIn === undefined) return { problem: 'To draw a statement, the option sql must return rowsIn.' };
  const query = (view: object): SeriesPoint['values'] => {
    try {
      return valuesOf(columns, rowsIn(view));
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
function valuesOf(columns: readonly string[], rows: Iterable<readonly unknown[]>): SeriesPoint['values'] {
  const values = new Map<string, number>();
  let count = 0;
  for (const row of rows) {
    const labels = row.flatMap(labelOf);
    for (const [i, value] of row.entries()) {
      if (typeof value !== 'bigint' && !Number.isFinite(value)) continue;
      const line = cutText([...labels, columns[i]].join(' · '), CELL.text);
      if (values.has(line))
        throw new Error(`Several rows have a value for "${line}": add them up, or tell them apart by a text column.`);
      values.set(line, Number(value));
    }
    if (Math.max(++count, values.size) > VALUES_MAX)
      throw new Error(`The result has more than ${VALUES_MAX} rows or numbers: add them up, or use LIMIT.`);
  }
  return [...values];
}

function labelOf(value: unknown): readonly string[] {
  if (value instanceof Date) return [value.toISOString()];
  return typeof value === 'string' || typeof value === 'boolean' ? [String(value)] : [];
}
