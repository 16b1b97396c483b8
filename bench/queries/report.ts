import { shownOrigin } from '../harness/figures.js';
import type { Order, RunResults } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';
import { QUERIES, QUERY_NAMES, type QueryName } from './workload.js';

const COLUMNS = ['memoir', 'deltas by hand', 'a function', 'TanStack DB', 'better-sqlite3'];

/** The greatest ratios of times and memory that are aimed at; `goalsOf` says of what to what. */
const GOALS = { byHand: 1.5, change: 1 / 5, growth: 2, first: 1 / 20, memory: 1 / 10, once: 1.5, among: 1.5 };

/** A figure, with a number of issues; NaN if it was not measured. */
type Figure = (rows: number, ...name: readonly string[]) => number;

/** Returns the tables of this benchmark as Markdown: the figures for the documentation, then the goals. */
export function report(results: RunResults): string {
  const { samples, versions } = results;
  const orders = samples.map(({ order }) => order);
  const sizes = [...new Set(orders.map(({ rows }) => rows))].sort((a, b) => a - b);
  const figure: Figure = (rows, ...name) => {
    const values = samples.flatMap(({ order, series }) => (order.rows === rows && series?.[name.join('/')]) || []);
    if (values.length === 0) return NaN;
    // Other stores compute their first result once, before V8 has optimized it, so memoir's first time counts too.
    return name.at(-1) === 'first' ? values[0]! : median(values);
  };
  const peers = ['@tanstack/db', 'better-sqlite3'].flatMap((name) =>
    name in versions ? `${name} ${versions[name]!}` : [],
  );
  const origin = [shownOrigin(results), ...peers].join(', ');
  const [first] = orders as [Order];
  return [
    ...sizes.map((rows) => table([`${count(rows)} issues`, '', ...COLUMNS], linesOf(figure, rows, first))),
    `Medians of ${Number(first['repeats'])} rounds, in ${String(first['mode'])} mode. Measured on ${origin}.`,
    table(['goal', 'ratio', 'at most', ''], goalsOf(figure, sizes, first)),
  ].join('\n\n');
}

function linesOf(figure: Figure, rows: number, { others }: Order): readonly (readonly string[])[] {
  const lines = QUERY_NAMES.flatMap((query) => {
    const line = (title: string, name: string, unit = 1) => [
      title,
      ...COLUMNS.map((column) => digits(Math.max(0, figure(rows, column, query, name)) / unit)),
    ];
    const measured = [
      ...QUERIES[query].tables.map((changed) => line(`a change of ${changed}, µs`, changed)),
      line('first result, ms', 'first'),
      line('memory, MB', 'bytes', 1e6),
      line('run once, µs', 'once'),
    ].filter((cells) => cells.slice(1).join('') !== '');
    return measured.map((cells, i) => [i === 0 ? QUERIES[query].title : '', ...cells]);
  });
  const among = (title: string, name: string) => [
    title,
    'a change of one result, µs',
    ...COLUMNS.map((column) => digits(figure(rows, column, name))),
  ];
  return [...lines, among('one live query', 'alone'), among(`${count(Number(others))} live queries`, 'among')];
}

function goalsOf(figure: Figure, sizes: readonly number[], { others }: Order): readonly (readonly string[])[] {
  const [few, many = NaN] = sizes as readonly [number, number?];
  const beside = (peer: string, name: string) => (query: QueryName) =>
    figure(few, 'memoir', query, name) / figure(few, peer, query, name);
  const growth = (query: QueryName) => figure(many, 'memoir', query, 'issues') / figure(few, 'memoir', query, 'issues');
  const each = (title: string, ratio: (query: QueryName) => number, goal: number, queries = QUERY_NAMES) =>
    queries.map((query) => verdict(`${title}: ${QUERIES[query].title}`, ratio(query), goal));
  const readAll = ['counts', 'teams'] as const;
  const among = figure(few, 'memoir', 'among') / figure(few, 'memoir', 'alone');
  return [
    ...each('a change, to deltas by hand', beside('deltas by hand', 'issues'), GOALS.byHand),
    ...each('a change, to TanStack DB', beside('TanStack DB', 'issues'), GOALS.change),
    ...each('a change, with more issues to fewer', growth, GOALS.growth),
    ...each('first result, to TanStack DB', beside('TanStack DB', 'first'), GOALS.first, readAll),
    ...each('memory, to TanStack DB', beside('TanStack DB', 'bytes'), GOALS.memory, readAll),
    ...each('run once, to a function', beside('a function', 'once'), GOALS.once),
    verdict(`a change with ${count(Number(others))} live queries, to one`, among, GOALS.among),
  ];
}

function verdict(title: string, ratio: number, goal: number): readonly string[] {
  const outcome = Number.isNaN(ratio) ? 'not measured' : ratio <= goal ? 'met' : 'missed';
  return [title, digits(Math.max(0, ratio)), digits(goal), outcome];
}
