import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, shownRounds, size, table } from '../harness/markdown.js';
import { median, ratioOf } from '../peers/statistics.js';
import { pastReport } from './past-report.js';
import { postgresReport, storedReport } from './stored-report.js';

const READS: Readonly<Record<string, string>> = {
  get: 'get by primary key',
  range: 'range of 100 rows of a changed index',
  scan: 'scan by primary key, per row',
  scanByStatus: 'scan of an unchanged index, per row',
  scanByPriority: 'scan of a changed index, per row',
};

/** Returns the tables of the measured parts as Markdown. */
export function report(figures: Figures): string {
  const parts = [
    ...figures.orders('head').map((order) => head(figures, order)),
    past(figures),
    opening(figures),
    ...figures.orders('below').map((order) => below(figures, order)),
    historyRemoval(figures),
    ...storedReport(figures),
    ...postgresReport(figures),
    ...pastReport(figures),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

function head(figures: Figures, order: Order): string {
  const rows = Object.entries(READS).map(([name, title]) => {
    const [without, having] = [figures.series(order, `${name}.none`), figures.series(order, `${name}.window`)];
    return [title, digits(median(without)), digits(median(having)), shownRatio(ratioOf(without, having))];
  });
  const versions = count(figures.median(order, 'past')!);
  const rounds = shownRounds(figures.series(order, 'get.none').length);
  return [
    `**Reads of the newest state, with ${versions} old versions and without**, in ns; ` +
      `${count(order.rows)} rows, ${rounds}:`,
    table(['read', 'without', 'with', 'ratio'], rows),
  ].join('\n\n');
}

function past(figures: Figures): string {
  const orders = figures.orders('views').toSorted((a, b) => Number(a['versions']) - Number(b['versions']));
  if (orders.length === 0) return '';
  const lines: readonly (readonly [name: string, view: string, than: string, what: string])[] = [
    ['get', 'from the middle', 'head', 'middle'],
    ['get', '100 views in turn', 'head', 'past'],
    ['get', 'the same, relative to a table of as many rows as versions', 'wide', 'past'],
    ['range', 'the oldest view', 'head', 'oldest'],
    ['range', '100 views in turn', 'head', 'past'],
    ['scan', 'from the middle', 'head', 'past'],
    ['scanByPriority', 'from the middle', 'head', 'past'],
  ];
  const rows = lines.map(([name, view, than, what]) => [
    `${READS[name]!}, ${view}`,
    ...orders.map((order) =>
      shownRatio(ratioOf(figures.series(order, `${name}.${than}`), figures.series(order, `${name}.${what}`))),
    ),
  ]);
  const heads = orders.map((order) => `${count(order.rows)} rows × ${count(Number(order['versions']))} versions`);
  const rounds = shownRounds(figures.series(orders[0]!, 'get.head').length);
  return [
    `**Time of a read of an old view, relative to one of the newest state**; ${rounds}:`,
    table(['read', ...heads], rows),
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
  const [all, window] = ['all', 'window'].map((name) => figures.median(order, name)!) as [number, number];
  const rows = [
    ['bytes per version, without a window', digits(all)],
    ['bytes per version, with a window of 1,000 batches', digits(window)],
    ['checkpoints, included in these', size(figures.median(order, 'checkpointBytes'))],
    ['for comparison: insert all rows in one transaction, ms', each('insert')],
    ['`asOf`, 2,500 batches from a checkpoint, ms', each('open')],
    ['`asOf` of the next offset, ms', each('next')],
    ['`asOf` of an offset in a rebuilt range, ms', each('far')],
  ];
  const versions = count(order.rows * Number(order['versions']));
  return [
    `**States older than the window**; ${count(order.rows)} rows, ${versions} versions:`,
    table(['', 'value'], rows),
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
