import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, size, table } from '../harness/markdown.js';
import { meets, median, ratioOf } from '../peers/statistics.js';
import { storedReport } from './stored-report.js';

/** The goal for reads of the newest state: the relative time with all history. */
const WINDOW_GOAL = 1.15;
/** The goal for reads of past states, relative to the newest state. */
const PAST_GOAL = 3;

const READS: Readonly<Record<string, string>> = {
  get: 'get by primary key',
  range: 'range of 100 rows of a changed index',
  scan: 'scan by primary key, per row',
  scanByStatus: 'scan of an unchanged index, per row',
  scanByPriority: 'scan of a changed index, per row',
};

/** Returns the tables of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const parts = [
    ...figures.orders('head').map((order) => head(figures, order)),
    ...pastOrders(figures).map((order) => past(figures, order)),
    opening(figures),
    ...figures.orders('below').map((order) => below(figures, order)),
    historyRemoval(figures),
    ...storedReport(figures),
  ];
  return [...parts.filter((part) => part !== ''), `Measured on ${figures.about}.`].join('\n\n');
}

/** A relative time, and whether it meets the goal. */
function compared(figures: Figures, order: Order, [than, what]: readonly [string, string], goal: number): string[] {
  const [without, having] = [figures.series(order, than), figures.series(order, what)];
  const { ratio, low, high } = ratioOf(without, having);
  const met = meets({ ratio: 1 / ratio, low: 1 / high, high: 1 / low }, 1 / goal);
  const interval = `${digits(ratio)} [${digits(low)}, ${digits(high)}]`;
  return [digits(median(without)), digits(median(having)), interval, met ? 'yes' : 'no'];
}

function head(figures: Figures, order: Order): string {
  const rows = Object.entries(READS).map(([name, title]) => [
    title,
    ...compared(figures, order, [`${name}.none`, `${name}.window`], WINDOW_GOAL),
  ]);
  const versions = count(figures.median(order, 'past')!);
  const rounds = figures.series(order, 'get.none').length;
  return [
    `**Reads of the newest state, with ${versions} old versions and without**, in ns; ${count(order.rows)} rows, ` +
      `${rounds} rounds. The goal is a ratio of ${WINDOW_GOAL} or less:`,
    table(['read', 'without', 'with', 'ratio [95 %]', 'met'], rows),
  ].join('\n\n');
}

function pastOrders(figures: Figures): readonly Order[] {
  return figures.orders('views').toSorted((a, b) => Number(a['versions']) - Number(b['versions']));
}

function past(figures: Figures, order: Order): string {
  const title = (name: string) => READS[name]!;
  const lines: readonly (readonly [name: string, title: string, than: string, what: string])[] = [
    ['get', `${title('get')}, from the middle`, 'head', 'middle'],
    ['get', `${title('get')}, 100 views in turn`, 'head', 'past'],
    ['get', `${title('get')}, 100 views in turn, compared with a table of as many rows as versions`, 'wide', 'past'],
    ['range', `${title('range')}, 100 views in turn`, 'head', 'past'],
    ['range', `${title('range')}, the oldest view`, 'head', 'oldest'],
    ['scan', `${title('scan')}, from the middle`, 'head', 'past'],
    ['scanByPriority', `${title('scanByPriority')}, from the middle`, 'head', 'past'],
  ];
  const rows = lines.map(([name, what, than, view]) => [
    what,
    ...compared(figures, order, [`${name}.${than}`, `${name}.${view}`], PAST_GOAL),
  ]);
  const versions = count(Number(order['versions']));
  return [
    `**Reads of old views and of the newest state**, in ns; ${count(order.rows)} rows with ${versions} versions ` +
      `each. The goal is a ratio of ${PAST_GOAL} or less, for scans with up to 2 versions per row:`,
    table(['read', 'newest', 'old', 'ratio [95 %]', 'met'], rows),
  ].join('\n\n');
}

function opening(figures: Figures): string {
  const orders = figures
    .orders('opening')
    .toSorted((a, b) => a.rows * Number(a['versions']) - b.rows * Number(b['versions']));
  if (orders.length === 0) return '';
  const lines = [
    ['`asOf` and `close`', 'open'],
    ['an empty `read`', 'scoped'],
    ['`close`, of 2,000 views, newest first', 'closeNewestFirst'],
    ['`close`, of 2,000 views, oldest first', 'closeOldestFirst'],
  ] as const;
  const rows = lines.map(([title, name]) => [
    title,
    ...orders.map((order) => digits(median(figures.series(order, name)))),
  ]);
  const heads = orders.map((order) => `${count(figures.median(order, 'batches')!)} batches`);
  return [
    '**Opening and closing a view**, in ns, by the size of the history window:',
    table(['call', ...heads], rows),
  ].join('\n\n');
}

function below(figures: Figures, order: Order): string {
  const each = (name: string) => digits(median(figures.series(order, name)));
  const beside = (name: string) => {
    const { ratio, low, high } = ratioOf(figures.series(order, 'insert'), figures.series(order, name));
    return `${digits(ratio)} [${digits(low)}, ${digits(high)}]`;
  };
  const [all, window] = ['all', 'window'].map((name) => figures.median(order, name)!) as [number, number];
  const rows = [
    ['bytes per version, without a window', digits(all), ''],
    ['bytes per version, with a window of 1,000 batches', digits(window), digits(window / all)],
    ['checkpoints, included in these', size(figures.median(order, 'checkpointBytes')), ''],
    ['insert all rows in one transaction, ms', each('insert'), ''],
    ['`asOf`, 2,500 batches from a checkpoint, ms', each('open'), beside('open')],
    ['`asOf` of the next offset, ms', each('next'), beside('next')],
    ['`asOf` of an offset in a rebuilt range, ms', each('far'), beside('far')],
  ];
  const versions = count(order.rows * Number(order['versions']));
  return [
    `**States older than the window**; ${count(order.rows)} rows, ${versions} versions:`,
    table(['', 'value', 'relative to no window, or to the insert [95 %]'], rows),
  ].join('\n\n');
}

function historyRemoval(figures: Figures): string {
  const orders = [...figures.orders('closing'), ...figures.orders('compacting')];
  if (orders.length === 0) return '';
  const lines: readonly (readonly [string, (order: Order) => string])[] = [
    ['versions kept', (order) => count(figures.median(order, 'kept')!)],
    ['memory before', (order) => size(figures.median(order, 'before'))],
    ['memory with them', (order) => size(figures.median(order, 'with'))],
    ['memory after they were freed', (order) => size(figures.median(order, 'after'))],
    ['transactions until all were freed', (order) => count(figures.median(order, 'until') ?? NaN)],
    ['longest transaction before the release, ms', (order) => digits(figures.median(order, 'usual.max'))],
    ['the release itself, ms', (order) => digits(figures.median(order, 'release.max'))],
    ['the next transaction, ms', (order) => digits(figures.median(order, 'first.max'))],
    ['longest of the next 10,000, ms', (order) => digits(figures.median(order, 'next.max'))],
  ];
  const names: Readonly<Record<string, string>> = {
    closing: '`close` of a view',
    compacting: '`compact`',
  };
  const rows = lines.map(([title, cell]) => [title, ...orders.map(cell)]);
  return [
    '**Releasing history**; memory is heap and typed arrays after a garbage collection, times are without collections:',
    table(['', ...orders.map(({ part }) => names[part]!)], rows),
  ].join('\n\n');
}
