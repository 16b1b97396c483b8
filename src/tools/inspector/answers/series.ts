import { messageOf } from '../../../core/facade.js';
import { nextBoundary } from '../../../store/facade.js';
import type { SeriesAnswer } from '../answers.js';
import { conditionAsked } from '../condition.js';
import { tableName, type Answer } from '../inspected.js';
import { RequestProblem, type RequestParameters } from '../request-parameters.js';
import { batchAt, tableIn, type Moment, type Source } from '../source.js';
import { countSeries } from './count-series.js';
import type { Span } from './series-span.js';
import { sqlSeries } from './sql-series.js';
import { firstReadable } from './up-to-date.js';

/** The maximum number of intervals in a chart. */
const INTERVALS_MAX = 200;

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const WEEK = 7 * DAY;

/** The default is the shortest of these intervals with which the chart covers all batches. */
const INTERVALS = [
  [1, 10, 100],
  [SECOND, 5 * SECOND, 15 * SECOND],
  [MINUTE, 5 * MINUTE, 15 * MINUTE],
  [HOUR, 3 * HOUR, 6 * HOUR],
  [DAY, 2 * DAY],
  [WEEK, 4 * WEEK, 52 * WEEK],
].flat();

/** The numbers in the result of a statement, or the number of a table's rows that fulfil a filter, through time. */
export const seriesAnswer: Answer<'series'> = async (inspected, parameters, { signal }) => {
  const { source, sql } = inspected;
  const to = parameters.count('to', source.head);
  if (to < source.retainedFrom) return { problem: 'The store has no batches to draw.' };
  const draw = async (read: (moment: Moment) => unknown, series: (span: Span) => Promise<SeriesAnswer>) => {
    const oldest = source.retainedFrom;
    const first = parameters.text('from') === undefined ? await firstReadable(source, to, read) : oldest;
    const span = await spanAsked(source, parameters, first, to);
    return { ...(await series(span)), ...(first > oldest && { builtAt: first }), ...(span.isCut && { isCut: true }) };
  };
  const text = parameters.text('text');
  if (text === undefined) {
    const table = tableName(inspected, parameters);
    const condition = parameters.flag('where') ? await conditionAsked(source, table, parameters) : undefined;
    return draw(
      (moment) => void tableIn(moment, table),
      (span) => countSeries(source, { table, condition }, span, parameters),
    );
  }
  if (sql === undefined) throw new RequestProblem(404, 'this inspector has no SQL: use memoir studio or memoir sql');
  const run = (view: object) => sql(text, view);
  // Rows are computed lazily, so read one to find out whether the statement can run on this view.
  const readFirstRow = async (view: object) => {
    const [row] = (await run(view)).rows;
    return row;
  };
  return draw(readFirstRow, (span) => sqlSeries(source, run, span, signal)).catch((error: unknown) => {
    if (error instanceof RequestProblem) throw error;
    return { problem: messageOf(error) };
  });
};

/** The time span that a request asks for. With a short interval, it covers only the newest batches. */
async function spanAsked(source: Source, parameters: RequestParameters, first: number, to: number): Promise<Span> {
  const { at: start } = await batchAt(source, first);
  const { at: end } = await batchAt(source, to);
  const fitting = INTERVALS.find((ms) => end - start <= ms * INTERVALS_MAX) ?? INTERVALS.at(-1)!;
  const every = parameters.count('every', fitting);
  if (every === 0) throw new RequestProblem(400, 'every must be at least 1');
  const earliest = Math.max(start, end - every * INTERVALS_MAX, parameters.count('from', start));
  return { from: nextBoundary(earliest, { ms: every }), every, to, end, isCut: end - start > every * INTERVALS_MAX };
}
