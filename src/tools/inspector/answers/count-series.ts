import type { SeriesAnswer, SeriesPoint } from '../answers.js';
import type { RequestParameters } from '../request-parameters.js';
import { readAt, tableIn, type Moment, type Row, type Source } from '../source.js';
import type { RowTest } from '../where.js';
import { WorkLimit } from '../work-limit.js';
import { CHUNK, readPage } from './row-search.js';
import type { Span } from './series-span.js';
import { TableChanges } from './table-changes.js';
import { affectsProjections, canRead, ignoreStale } from './up-to-date.js';

interface Counted {
  readonly table: string;
  readonly condition: RowTest | undefined;
}

/**
 * The number of rows through time. It counts once, and then adds what each batch has changed. `timeline` would test
 * the whole table for each point, and not stop in between.
 */
export async function countSeries(
  source: Source,
  counted: Counted,
  { from, every, to, end }: Span,
  parameters: RequestParameters,
): Promise<SeriesAnswer> {
  const { table, condition } = counted;
  const weightOf = (row: Row | undefined): number => (row !== undefined && (condition?.(row) ?? true) ? 1 : 0);
  const countAt = (offset: number) => readAt(source, offset, (moment) => countRows(moment, counted)).catch(ignoreStale);
  const isContinued = parameters.flag('offset');
  let offset = isContinued
    ? parameters.count('offset', 0)
    : await readAt(source, from < end ? new Date(from) : to, (moment) => moment.offset);
  // Undefined while the table is not up to date.
  let count = isContinued ? parameters.count('count', undefined) : await countAt(offset);
  const pointAt = (at: number): SeriesPoint => ({ offset, at, values: count === undefined ? [] : [['rows', count]] });
  const points: SeriesPoint[] = [];
  const work = new WorkLimit();
  let at = from;
  using changes = new TableChanges(source, table);
  while (offset < to) {
    if (!(await work.goOn()))
      return { every, points, next: { from: at, every, to, offset, ...(count !== undefined && { count }) } };
    for (const batch of await changes.from(offset + 1, to, count !== undefined)) {
      for (; at < Math.min(batch.at, end); at += every) points.push(pointAt(at));
      for (const change of batch.changes)
        if (change.table === table && count !== undefined) count += weightOf(change.after) - weightOf(change.before);
      ({ offset } = batch);
      if (!affectsProjections(source, batch)) continue;
      const isReadable = await canRead(source, offset, (moment) => void tableIn(moment, table));
      count = isReadable ? (count ?? (await countAt(offset))) : undefined;
    }
  }
  return { every, points: [...points, pointAt(end)] };
}

async function countRows(moment: Moment, counted: Counted): Promise<number> {
  const { condition } = counted;
  const table = tableIn(moment, counted.table);
  if (condition === undefined) return table.size;
  const work = new WorkLimit();
  let count = 0;
  let after: string | undefined;
  do {
    const { rows, next } = readPage(moment, table, { index: 'primaryKey', reverse: false, after }, CHUNK);
    count += rows.filter((row) => condition(row)).length;
    after = next?.key;
    await work.takeTurns();
  } while (after !== undefined);
  return count;
}
