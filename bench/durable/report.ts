import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf, type Ratio } from '../peers/statistics.js';

const MILLION = 1_000_000;

/** Returns the tables of this benchmark as Markdown. */
export function report(figures: Figures): string {
  return [...commits(figures), recovery(figures), snapshots(figures)].filter((part) => part !== '').join('\n\n');
}

const isOf = (order: Order, like: Order): boolean =>
  order['fsync'] === like['fsync'] && order['writers'] === like['writers'];

/** memoir's jobs by number of writers, with those without a sync last. */
function commitsOfMemoir(figures: Figures): readonly Order[] {
  return figures
    .orders('commits')
    .filter(({ peer }) => peer === 'memoir')
    .toSorted((a, b) => String(a['fsync']).localeCompare(String(b['fsync'])) || writersOf(a) - writersOf(b));
}

const writersOf = (order: Order): number => Number(order['writers']);

function titleOf(order: Order): string {
  const sync = order['fsync'] === 'always' ? 'synced' : 'not synced';
  return `${sync}, ${writersOf(order)} in flight`;
}

/** The time of another store relative to that of memoir, paired by round. */
function ratio(figures: Figures, name: string, ours: Order, theirs: Order): Ratio | undefined {
  const [a, b] = [figures.byRound(ours, name), figures.byRound(theirs, name)];
  return a.length === 0 || a.length !== b.length ? undefined : ratioOf(a, b);
}

function shown(one: Ratio | undefined): string {
  return one === undefined ? '–' : shownRatio(one);
}

function commits(figures: Figures): readonly string[] {
  const all = figures.orders('commits');
  const peers = [...new Set(all.map(({ peer }) => String(peer)))];
  const ours = commitsOfMemoir(figures);
  if (ours.length === 0) return [];
  const find = (peer: string, like: Order) => all.find((order) => order['peer'] === peer && isOf(order, like))!;
  const rates = ours.map((order) => [
    titleOf(order),
    ...peers.map((peer) => digits(1e9 / figures.median(find(peer, order), 'ns')!)),
  ]);
  const others = peers.filter((peer) => peer !== 'memoir');
  const ratios = ours.map((order) => [
    titleOf(order),
    ...others.map((peer) => shown(ratio(figures, 'ns', order, find(peer, order)))),
  ]);
  return [
    '**Commits of one row per second**:',
    table(['', ...peers], rates),
    '**Speedup of memoir over other stores**:',
    table(['', ...others], ratios),
  ];
}

/** The baselines of recovery: the same rows inserted one by one, in memory and into a log. */
function inserts(figures: Figures): readonly (readonly [title: string, order: Order])[] {
  const memory = figures.orders('inserts').map((order) => ['in memory', order] as const);
  return [...memory, ...figures.orders('reinserts').map((order) => ['into a log, not synced', order] as const)];
}

function openTitle({ peer, rows, suffix }: Order): string {
  if (peer !== 'memoir') return String(peer);
  return suffix === 0
    ? 'memoir, only the log'
    : `memoir, a snapshot and the last ${count(Number(suffix))} of ${count(rows)} rows`;
}

function recovery(figures: Figures): string {
  const orders = figures.orders('open');
  const others = inserts(figures);
  const log = orders.find(({ peer, suffix }) => peer === 'memoir' && suffix === 0);
  if (orders.length === 0) return '';
  const line = (title: string, order: Order) => [
    title,
    digits(figures.median(order, 'ms')! / 1000),
    digits((figures.median(order, 'open') ?? NaN) / 1000),
    ...others.map(([, one]) => shown(ratio(figures, 'ms', order, one))),
    log === undefined ? '–' : shown(ratio(figures, 'ms', order, log)),
  ];
  const lines = orders.map((order) => line(openTitle(order), order));
  lines.unshift(...others.map(([title, one]) => line(`memoir, inserting one by one ${title}`, one)));
  const times = others.map(([title]) => `speedup over inserting ${title}`);
  const head = ['', 'total, s', 'opening, s', ...times, 'speedup over memoir with only the log'];
  return [`**Opening a store of ${count(orders[0]!.rows)} rows and reading them**:`, table(head, lines)].join('\n\n');
}

function snapshots(figures: Figures): string {
  const orders = figures.orders('snapshot');
  const ours = orders.find(({ peer }) => peer === 'memoir');
  if (orders.length === 0) return '';
  const lines = orders.map((order) => [
    String(order['peer']),
    digits((figures.median(order, 'ms')! / 1000 / order.rows) * MILLION),
    digits(figures.median(order, 'bytes')),
    ours === undefined || order === ours ? '–' : shown(ratio(figures, 'ms', ours, order)),
  ]);
  const head = ['', 'seconds per million rows', 'bytes per row', 'time relative to memoir'];
  return ['**Snapshot or copy of an open store**:', table(head, lines)].join('\n\n');
}
