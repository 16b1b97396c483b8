import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, size, table } from '../harness/markdown.js';
import { median, ratioOf } from '../peers/statistics.js';

/** The tables about a log in files; none if it was not measured. */
export function storedReport(figures: Figures): readonly string[] {
  const written = figures.orders('storedWrite');
  if (written.length === 0) return [];
  const { row, ms, bytes } = cellsOf(figures, written);
  const rate = (name: string) => (order: Order) => digits(order.rows / (figures.median(order, name) ?? NaN));
  const read = (name: string) => (order: Order) => beside(figures.series(order, name), figures.series(order, 'sqlite'));
  const follow = [
    row('`follow` from offset 1, batches per ms', 'storedFollow', rate('follow')),
    row('SQLite, all events, per ms', 'storedFollow', rate('sqliteFollow')),
    row('memory that `follow` has added', 'storedFollow', bytes('followMemory')),
  ];
  const rows = [
    row('batches', 'storedWrite', bytes('log')),
    row('indexes', 'storedWrite', bytes('indexes')),
    row('snapshots and checkpoints', 'storedWrite', bytes('snapshots')),
    row('opening and a first read, ms', 'storedOpening', ms('open')),
    row('memory after opening', 'storedOpening', bytes('memory')),
    row('first `asOf` of a random offset or time, ms', 'storedOpening', ms('asOf')),
    row('the longest of these, ms', 'storedOpening', (order) => digits(figures.max(order, 'asOf'))),
    row('a stream of 100 events, ms, and relative to SQLite', 'storedReads', read('stream')),
    row('100 versions of a row, ms, and relative to SQLite', 'storedReads', read('history')),
    ...(figures.find('storedFollow') === undefined ? [] : follow),
    row('`memoir history`, with start-up, ms', 'storedCommands', ms('history')),
    row('`memoir rows --at`, with start-up, ms', 'storedCommands', ms('rows')),
  ];
  return [
    '**A log in files**: 10,000 accounts, each transaction a changed row and an event; files in the ' +
      'page cache. SQLite has the events alone, indexed by stream and position:',
    table(['transactions', ...written.map(({ rows: length }) => count(length))], rows),
    ...figures.orders('storedCommits').map((order) => commits(figures, order)),
  ];
}

/** The same about a log in PostgreSQL. */
export function postgresReport(figures: Figures): readonly string[] {
  const written = figures.orders('postgresWrite');
  if (written.length === 0) return [];
  const { row, ms, bytes } = cellsOf(figures, written);
  const read = (name: string) => (order: Order) => beside(figures.series(order, name), figures.series(order, 'plain'));
  const rows = [
    row('blocks, as PostgreSQL compresses them', 'postgresWrite', bytes('log')),
    row('index', 'postgresWrite', bytes('indexes')),
    row('the plain table with its indexes', 'postgresWrite', bytes('plain')),
    row('opening and a first read, ms', 'postgresOpening', ms('open')),
    row('first `asOfAsync` of a random offset, ms', 'postgresOpening', ms('asOf')),
    row('the longest of these, ms', 'postgresOpening', (order) => digits(figures.max(order, 'asOf'))),
    row('first stream after that, ms', 'postgresOpening', ms('stream')),
    row('a stream of 100 events, ms, and relative to the table', 'postgresReads', read('stream')),
    row('the same stream again', 'postgresReads', read('again')),
    row('100 versions of a row, ms, and relative to the table', 'postgresReads', read('history')),
  ];
  return [
    '**A log in PostgreSQL**: 10,000 accounts, each transaction a changed row and an event, 64 in flight. A plain ' +
      'table on the same server has the events alone, indexed by stream and position:',
    table(['transactions', ...written.map(({ rows: length }) => count(length))], rows),
    ...figures.orders('postgresCommits').map((order) => commits(figures, order)),
  ];
}

/** For a table with a column for each log that was written. */
function cellsOf(figures: Figures, written: readonly Order[]) {
  const row = (name: string, part: string, show: (order: Order) => string): readonly string[] => [
    name,
    ...written.map(({ rows }) => {
      const order = figures.orders(part).find((one) => one.rows === rows);
      return order === undefined ? '' : show(order);
    }),
  ];
  const ms = (name: string) => (order: Order) => digits(figures.median(order, name));
  const bytes = (name: string) => (order: Order) => size(figures.median(order, name));
  return { row, ms, bytes };
}

/** A time, and its ratio to another with the 95 % interval. */
function beside(ours: readonly number[], theirs: readonly number[]): string {
  if (theirs.length === 0) return digits(median(ours));
  return `${digits(median(ours))}; ${shownRatio(ratioOf(theirs, ours))}`;
}

function commits(figures: Figures, order: Order): string {
  const times = beside(figures.series(order, 'retaining'), figures.series(order, 'bounded'));
  return (
    `${count(order.rows)} synced commits, 64 in flight, in ms, and relative to a store whose \`keep\` leaves out ` +
    `indexes and checkpoints: ${times}.`
  );
}
