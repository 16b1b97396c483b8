import { Readable } from 'node:stream';

import { timeline, type FollowingStore, type Tables, type TimelineOptions, type TimelinePoint } from 'memoir';
import { skippedBefore } from 'memoir/internal';

import { parseTime, type Source } from '../data/source.js';
import { refuseUnbuilt } from '../data/unbuilt-tables.js';
import { EXIT, Failure } from '../failure.js';
import { warnOfSkipped } from '../output/log-facts.js';
import { LineWriter, type Terminal } from '../output/terminal.js';
import { printTable, textOf } from '../output/text-table.js';
import { jsonRow } from '../sql/json-row.js';
import type { Prepared } from '../sql/prepare.js';
import type { Value } from '../sql/statement.js';

/** The columns before those of the statement. */
export const POINT_COLUMNS = ['at', 'offset'];

export interface SeriesOptions {
  readonly every?: NonNullable<TimelineOptions['every']>;
  readonly from?: string;
  readonly to?: string;
  readonly maxSteps?: number;
  readonly json?: boolean;
}

type Point = TimelinePoint<readonly (readonly Value[])[]>;

/** Prints the rows of a statement at each interval. */
export async function printSeries(
  terminal: Terminal,
  source: Source,
  prepared: Prepared,
  { every, from, to, maxSteps, json }: SeriesOptions & Required<Pick<SeriesOptions, 'every'>>,
): Promise<void> {
  if (!source.hasTimeline)
    throw new Failure(EXIT.usage, "the program's version of memoir is too old for --every: leave out --definitions");
  const end = to === undefined ? new Date() : pointOf(to);
  const first = from === undefined ? source.summary.floor : await source.offsetAt(from);
  const unbuilt = await source.unbuiltTables(prepared.tables, first);
  const query = (view: object): Point['value'] => {
    for (const table of prepared.tables) refuseUnbuilt(unbuilt, table, (view as Pick<Point, 'offset'>).offset);
    return [...prepared.rows(view, maxSteps)];
  };
  await source.reading(async (store) => {
    if (from === undefined) warnOfSkipped(terminal, skippedBefore(store.retainedFrom));
    const start = from === undefined ? Math.min(store.retainedFrom, store.head) : pointOf(from);
    const points = pointsOf(store, query, { from: start, to: end, every });
    if (json === true) await printJson(terminal, prepared, points);
    else await printTable(terminal, [...POINT_COLUMNS, ...prepared.columns.map(({ name }) => name)], cellsOf(points));
    if (!points.readableDidRead)
      terminal.warn(`memoir: no interval of ${every} begins in this time: give a shorter one, or a time with --from`);
  }, prepared.tables);
}

function pointOf(text: string): number | Date {
  return /^\d+$/.test(text) ? Number(text) : new Date(parseTime(text));
}

/** A timeline as a stream. Leaving a loop over it ends the timeline. */
function pointsOf(
  store: FollowingStore<Tables>,
  query: (view: object) => Point['value'],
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
