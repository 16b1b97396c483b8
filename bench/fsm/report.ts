import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';

const PEER = 'go-memdb';
const APPLY = ['create', 'move'];
const CHECKS = ['check.rows', 'check.sum'];

/** Returns the tables as Markdown. Throws if machines have different states. */
export function report(figures: Figures): string {
  const parts = [applied(figures, 1), applied(figures, 64), snapshots(figures), inRaft(figures)];
  return parts.filter((part) => part !== '').join('\n\n');
}

function ordersOf(figures: Figures, part: string, group: number): readonly Order[] {
  const orders = figures.orders(part).filter((order) => order['group'] === group);
  for (const order of orders) {
    for (const name of CHECKS) {
      const [one, other] = [figures.median(order, name), figures.median(orders[0]!, name)];
      if (one !== other) throw new Error(`${String(order['peer'])} has another state: ${name} is ${one}, not ${other}`);
    }
  }
  return orders;
}

/** The sums of several measurements, by round. */
function sums(figures: Figures, order: Order, names: readonly string[]): readonly number[] {
  return figures.byRound(order, names[0]!).map((value, round) => {
    return names.slice(1).reduce((sum, name) => sum + figures.byRound(order, name)[round]!, value);
  });
}

/** The speedup over the Go machine. */
function times(figures: Figures, order: Order, orders: readonly Order[], names: readonly string[]): string {
  const peer = orders.find((one) => one['peer'] === PEER);
  if (peer === undefined || peer === order) return '';
  return shownRatio(ratioOf(sums(figures, order, names), sums(figures, peer, names)));
}

/** The speedup over the same machine with single entries. */
function timesAlone(figures: Figures, order: Order): string {
  const alone = ordersOf(figures, 'apply', 1).find((one) => one['peer'] === order['peer']);
  if (alone === undefined) return '';
  return shownRatio(ratioOf(sums(figures, order, APPLY), sums(figures, alone, APPLY)));
}

function applied(figures: Figures, group: number): string {
  const orders = ordersOf(figures, 'apply', group);
  if (orders.length === 0) return '';
  const rows = orders.map((order) => [
    String(order['peer']),
    digits(1e9 / figures.median(order, 'create')!),
    digits(1e9 / figures.median(order, 'move')!),
    times(figures, order, orders, APPLY),
    ...(group === 1 ? [] : [timesAlone(figures, order)]),
  ]);
  const how = group === 1 ? 'single entries' : `groups of ${group} entries`;
  const head = [
    `${count(orders[0]!.rows)} rows, ${how}`,
    'creates per second',
    'moves per second',
    `speedup over ${PEER}`,
  ];
  return table([...head, ...(group === 1 ? [] : ['speedup over single entries'])], rows);
}

function snapshots(figures: Figures): string {
  const orders = ordersOf(figures, 'snapshot', 64);
  if (orders.length === 0) return '';
  const names = ['call', 'persist', 'p99', 'longest', 'collector', 'bytes', 'restore'];
  const rows = orders.map((order) => [
    String(order['peer']),
    ...names.map((name) => digits(figures.median(order, name))),
    times(figures, order, orders, ['restore']),
  ]);
  const head = [
    `${count(orders[0]!.rows)} rows`,
    'capture, ms',
    'write during entries, ms',
    'slice at p99, ms',
    'longest slice, ms',
    'longest garbage collection, ms',
    'bytes per row',
    'restore, ms',
  ];
  return table([...head, `speedup over ${PEER}`], rows);
}

function inRaft(figures: Figures): string {
  const orders = ordersOf(figures, 'raft', 64);
  if (orders.length === 0) return '';
  const rows = orders.map((order) => {
    const of = (name: string) => digits(figures.median(order, name));
    const than = (...names: string[]) => times(figures, order, orders, names);
    return [
      String(order['peer']),
      digits(1e9 / figures.median(order, 'create')!),
      digits(1e9 / figures.median(order, 'move')!),
      than(...APPLY),
      digits(figures.median(order, 'alone')! / 1e3),
      than('alone'),
      of('snapshot'),
      than('snapshot'),
      of('p99'),
      of('longest'),
      of('restore'),
      than('restore'),
    ];
  });
  const head = [
    `${count(orders[0]!.rows)} rows, in hashicorp/raft`,
    'creates per second',
    'moves per second',
    `speedup over ${PEER}`,
    'a single client, µs per entry',
    `speedup over ${PEER}`,
    'snapshot during entries, ms',
    `speedup over ${PEER}`,
    'entry during the snapshot at p99, ms',
    'longest entry, ms',
    'restore, ms',
    `speedup over ${PEER}`,
  ];
  return table(head, rows);
}
