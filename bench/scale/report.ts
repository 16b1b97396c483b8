import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, size, table } from '../harness/markdown.js';
import { ADDED } from './tasks.js';

/** The operations and their names in the report. */
const OPERATIONS = {
  bulk: 'insert, all in 1 transaction, per row',
  insert100: 'insert, 100 per transaction, per row',
  insert: 'insert, 1 per transaction',
  update: 'update, 1 per transaction',
  delete: 'delete, 1 per transaction',
  get: 'get by primary key',
  find: 'find by unique compound key',
  range: 'range of 100 rows',
  scan: 'full scan, per row',
} as const;

/** Returns the tables of the measured parts as Markdown. */
export function report(figures: Figures): string {
  const tables = [operations, pauses, loads, aborts, memory].map((one) => one(figures));
  return tables.filter((text) => text !== '').join('\n\n');
}

function operations(figures: Figures): string {
  const orders = figures.orders('operations');
  if (orders.length === 0) return '';
  const rows = Object.entries(OPERATIONS).map(([name, title]) => [
    title,
    ...orders.map((order) => digits(figures.median(order, name))),
  ]);
  const heads = orders.map((order) => `${count(order.rows)} rows`);
  return ['**Time per operation**, in ns:', table(['operation', ...heads], rows)].join('\n\n');
}

function pauses(figures: Figures): string {
  const orders = figures.orders('operations');
  if (orders.length === 0) return '';
  const lines = [
    ['update, p99.9', 'update.p999'],
    ['update, longest', 'update.max'],
    ['update, longest, with garbage collection', 'update.maxWithCollector'],
    ['insert of 100, longest', 'insert100.max'],
    ['insert of 100, longest, with garbage collection', 'insert100.maxWithCollector'],
    ['longest garbage collection pause', 'update.maxCollector'],
  ] as const;
  const rows = lines.map(([title, name]) => [title, ...orders.map((order) => digits(figures.median(order, name)))]);
  return [
    '**Longest `transact` calls**, in ms, without garbage collection unless stated:',
    table(['call', ...orders.map((order) => `${count(order.rows)} rows`)], rows),
  ].join('\n\n');
}

function loads(figures: Figures): string {
  const orders = figures.orders('load');
  if (orders.length === 0) return '';
  const rows = orders.map((order) => {
    const each =
      order['size'] === order.rows ? 'in 1 transaction' : `${count(order['size'] as number)} per transaction`;
    return [
      `${count(order.rows)} rows, ${each}`,
      `${digits(figures.median(order, 'seconds'))} s`,
      digits(figures.median(order, 'ns')),
      size(figures.max(order, 'peak')),
      digits(figures.median(order, 'bytes')),
      digits(figures.max(order, 'transact.max')),
      digits(figures.max(order, 'transact.maxCollector')),
      `\`--max-old-space-size=${order.heap}\``,
    ];
  });
  const columns = [
    'ns per row',
    'peak memory',
    'bytes per row',
    'longest `transact`, ms',
    'longest garbage collection, ms',
    'flag',
  ];
  return ['**Loading**, with a subscriber and a live query:', table(['load', 'time', ...columns], rows)].join('\n\n');
}

function aborts(figures: Figures): string {
  const orders = figures.orders('abort');
  if (orders.length === 0) return '';
  const seconds = (order: Order, name: string) => `${digits(figures.median(order, name)! / 1000)} s`;
  const rows = orders.map((order) => [
    count(order.rows),
    ...['abort.body', 'abort.undo', 'commit.body', 'commit.end', 'check'].map((name) => seconds(order, name)),
    size(figures.max(order, 'peak')),
  ]);
  const columns = ['body', 'undo after an error', 'second body', 'commit', '`check()`', 'peak memory'];
  const text = '**One transaction that changes every row**, first with an error at its end, then without:';
  return [text, table(['changes', ...columns], rows)].join('\n\n');
}

function memory(figures: Figures): string {
  const byRows = figures.orders('rowMemory').toSorted((a, b) => a.rows - b.rows || indexesOf(a) - indexesOf(b));
  if (byRows.length === 0) return '';
  const largest = byRows.at(-1)!.rows;
  const bytes = (order: Order | undefined) => (order === undefined ? undefined : figures.median(order, 'bytes'));
  const orders = byRows.filter((order) => order.rows === largest && order['keep'] !== 'all');
  const plain = bytes(figures.orders('plainRows').find((order) => order.rows === largest));
  const rows = [
    ['a row, without a store', digits(plain)],
    ['its slot, hash and primary index', digits(bytes(orders[0])! - plain!)],
    ...orders
      .slice(1)
      .map((order, i) => [`the index \`${ADDED[indexesOf(order) - 1]}\``, digits(bytes(order)! - bytes(orders[i])!)]),
    ...figures
      .orders('rowMemory')
      .filter((order) => order.rows === largest && order['keep'] === 'all')
      .map((order) => [`a row with ${indexesOf(order)} secondary indexes and its log, in total`, digits(bytes(order))]),
    ...figures
      .orders('versionMemory')
      .filter((order) => order.rows === largest)
      .map((order) => [
        `an old version, ${order['size'] as number} per transaction, ` +
          (order['indexed'] === true ? 'one index changed' : 'no index changed'),
        digits(bytes(order)),
      ]),
  ];
  return [`**Memory per item**, with ${count(largest)} rows:`, table(['item', 'bytes'], rows)].join('\n\n');
}

function indexesOf(order: Order): number {
  return order['indexes'] as number;
}
