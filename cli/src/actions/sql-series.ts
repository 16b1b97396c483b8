import { Readable } from 'node:stream';

import { timeline, type FollowingStore, type Tables, type TimelineOptions, type TimelinePoint } from 'memoir';

import { deletedFailure, parseTime, type Source } from '../data/source.js';
import { isStaleError } from '../data/stale-tables.js';
import { EXIT, Failure } from '../failure.js';
import { warnOfSkipped } from '../output/log-facts.js';
import { LineWriter, type Terminal } from '../output/terminal.js';
import { printTable, textOf } from '../output/text-table.js';
import { jsonRow } from '../sql/json-row.js';
import type { Prepared } from '../sql/prepare.js';
import type { Value } from '../sql/statement.js';
import { namedDay, readDate } from '../csv/dates.js';
import { ValueProblem } from '../output/json-values.js';

/** The columns before those of the statement. */
export const POINT_COLUMNS = ['at', 'offset'];

export interface SeriesOptions {
  readonly every?: NonNullable<TimelineOptions['every']>;
  readonly from?: string;
  readonly to?: string;
  readonly timeZone?: string;
  readonly maxSteps?: number;
  readonly json?: boolean;
}

type Rows = readonly (readonly Value[])[];
type Point = TimelinePoint<Rows>;

/** Why a moment cannot be shown. */
interface Refusal {
  readonly refusal: string;
}

/** Prints the rows of a statement at each interval. */
export async function printSeries(
  terminal: Terminal,
  source: Source,
  prepared: Prepared,
  { every, from, to, timeZone, maxSteps, json }: SeriesOptions & Required<Pick<SeriesOptions, 'every'>>,
): Promise<void> {
  const end = to === undefined ? new Date() : pointOf(to, timeZone);
  const given = from === undefined ? undefined : pointOf(from, timeZone);
  const first = given instanceof Date ? await source.offsetAt(given.toISOString()) : (given ?? source.summary.floor);
  if (from !== undefined) for (const error of (await source.refusals(prepared.tables, [first])).values()) throw error;
  await source.findGaps(prepared.tables, first, Infinity);
  const query = (view: object) => orRefusal(() => [...prepared.rows(view, maxSteps)]);
  await source.reading(async (store) => {
    const start = given ?? Math.min(store.retainedFrom, store.head);
    if (given === undefined && store.retainedFrom > 1) throw deletedFailure(store.retainedFrom, Number(start));
    const points = pointsOf(store, query, { from: start, to: end, every, ...(timeZone !== undefined && { timeZone }) });
    const shown = upToDate(terminal, source, prepared.tables, points);
    if (json === true) await printJson(terminal, prepared, shown);
    else await printTable(terminal, [...POINT_COLUMNS, ...prepared.columns.map(({ name }) => name)], cellsOf(shown));
    if (!points.readableDidRead)
      terminal.warn(`memoir: no interval of ${every} begins in this time: give a shorter one, or a time with --from`);
  }, prepared.tables);
}

function orRefusal(read: () => Rows): Rows | Refusal {
  try {
    return read();
  } catch (error) {
    if (!isStaleError(error)) throw error;
    return { refusal: error.message };
  }
}

/** Leaves out the moments at which a table is not up to date, and says so once for each run of them. */
async function* upToDate(
  terminal: Terminal,
  source: Source,
  tables: readonly string[],
  points: AsyncIterable<TimelinePoint<Rows | Refusal>>,
): AsyncGenerator<Point> {
  // The last refusal of a run tells where the table can be read again.
  let skipped: { readonly from: number; readonly refusal: string } | undefined;
  const report = (): void => {
    if (skipped === undefined) return;
    const message = `moments from ${new Date(skipped.from).toISOString()} on, since ${skipped.refusal}`;
    warnOfSkipped(terminal, [{ message }]);
    skipped = undefined;
  };
  for await (const point of points) {
    source.missingSteps.check(tables);
    const checked = orRefusal(() => {
      // A series makes no exception for the present.
      for (const table of tables) source.checkTable(table, point.offset, Infinity);
      return [];
    });
    const value = 'refusal' in checked ? checked : point.value;
    if ('refusal' in value) skipped = { from: skipped?.from ?? point.at, refusal: value.refusal };
    else {
      report();
      yield { ...point, value };
    }
  }
  report();
}

/** @param zone that of a time which does not state its own */
function pointOf(text: string, zone: string | undefined): number | Date {
  if (/^\d+$/.test(text)) return Number(text);
  const inUtc = new Date(parseTime(text));
  if (zone === undefined) return inUtc;
  try {
    return readDate(namedDay(text, zone) ?? text, { zone, round: true });
  } catch (error) {
    throw error instanceof ValueProblem ? new Failure(EXIT.usage, `the time ${error.message}`) : error;
  }
}

/** A timeline as a stream. Leaving a loop over it ends the timeline. */
function pointsOf(
  store: FollowingStore<Tables>,
  query: (view: object) => Rows | Refusal,
  options: TimelineOptions,
): Readable {
  const points = new Readable({ objectMode: true, read: () => undefined });
  const subscription = timeline(store, query, options).subscribe({
    next: (point) => points.push(point),
    error: (error: Error) => points.destroy(error),
    complete: () => points.push(null),
  });
  return points.once('close', () => subscription.unsubscribe());
}

async function* cellsOf(points: AsyncIterable<Point>): AsyncGenerator<readonly string[]> {
  for await (const { at, offset, value } of points)
    for (const row of value) yield [new Date(at), offset, ...row].map(textOf);
}

async function printJson(terminal: Terminal, { columns }: Prepared, points: AsyncIterable<Point>): Promise<void> {
  const lines = new LineWriter(terminal);
  const toJson = jsonRow(columns);
  for await (const { at, offset, value } of points) {
    const start = `{"at":"${new Date(at).toISOString()}","offset":${offset},`;
    for (const row of value) await lines.line(start + toJson(row).slice(1));
  }
  await lines.end();
}
