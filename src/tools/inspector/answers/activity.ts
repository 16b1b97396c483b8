import { MemoirError, messageOf } from '../../../core/facade.js';
import type { ProjectionInfo, TableSize } from '../answers.js';
import { boundsOf, type Answer, type InspectedProjection } from '../inspected.js';
import { shortened } from '../shown.js';
import { boundaryOf, readAt, sizesIn, type Source } from '../source.js';

/** How long a request waits for a new batch, in ms. Proxies end silent connections, often after 30 or 60 seconds. */
const WAIT_MS = 25_000;
/** The number of offsets at which row counts are sampled. */
const POINTS = 48;
const LABEL_LENGTH = 200;

/** Long poll: answers as soon as the store's head differs from the one that the page knows. */
export const newsAnswer: Answer<'news'> = async ({ source }, parameters, { signal }) => {
  const known = parameters.count('head', source.head);
  if (known !== source.head) return boundsOf(source);
  try {
    await source.waitFor(known + 1, { signal: AbortSignal.any([signal, AbortSignal.timeout(WAIT_MS)]) });
  } catch (error) {
    const isClosed = error instanceof MemoirError && error.code === 'StoreClosed';
    return { ...boundsOf(source), ...(isClosed && { isClosed }) };
  }
  return boundsOf(source);
};

/** The sizes of tables and indexes, who reads the store, and what holds its history. */
export const activityAnswer: Answer<'activity'> = async ({ source, projections }) => {
  const stats = source.stats();
  const names = Object.keys(stats.tables);
  // Sample only the states in memory: older ones would have to be reconstructed.
  const rowCounts = await countRows(source, names, Math.max(stats.history.from, source.retainedFrom - 1));
  const tables = names.map((name): TableSize => {
    const { rows, past, bytes, indexes } = stats.tables[name]!;
    const sizes = Object.entries(indexes).map(([index, size]) => ({
      name: index,
      entries: size.entries,
      bytes: size.bytes + size.pastBytes,
    }));
    const history = rowCounts.flatMap((counts) => counts.get(name) ?? (boundaryOf(source, name) > 0 ? [] : 0));
    return { name, rows, past, bytes, indexes: sizes, history };
  });
  const short = <A extends { readonly label: string }>(one: A): A => ({
    ...one,
    label: shortened(one.label, LABEL_LENGTH),
  });
  return {
    ...boundsOf(source),
    tables,
    logBytes: stats.log.bytes,
    pinnedBytes: stats.pinnedBytes,
    pins: stats.pins.map(({ kind, label, offset, ageMs, bytes }) => short({ kind, label, offset, ageMs, bytes })),
    subscribers: stats.subscribers.map(short),
    projections: [...projections].map(([name, projection]) => projectionInfo(name, projection)),
    builds: stats.builds,
  };
};

/** The number of rows in each table at evenly spaced offsets, except where the table would have to be folded. */
async function countRows(
  source: Source,
  names: readonly string[],
  from: number,
): Promise<readonly ReadonlyMap<string, number>[]> {
  const { head } = source;
  const offsets = Array.from({ length: POINTS }, (_, i) => from + Math.round(((head - from) * i) / (POINTS - 1)));
  const recordedAt = (offset: number) => names.filter((name) => offset >= boundaryOf(source, name));
  return Promise.all(
    [...new Set(offsets)].map(async (offset) =>
      readAt(source, offset, (moment) => new Map(sizesIn(moment, recordedAt(offset)))),
    ),
  );
}

function projectionInfo(name: string, { head, lag, failure, parked }: InspectedProjection): ProjectionInfo {
  return {
    name,
    head,
    lag,
    ...(failure !== undefined && { failure: failure.message }),
    parked: parked.map(({ offset, error }) => ({
      offset,
      error: shortened(messageOf(error), 500),
    })),
  };
}
