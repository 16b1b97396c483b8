import type { Figures } from '../harness/figures.js';
import { count, digits, table } from '../harness/markdown.js';

/** Returns the tables of the measured parts as Markdown. */
export function report(figures: Figures): string {
  return [writers(figures), transfers(figures)].filter((text) => text !== '').join('\n\n');
}

function writers(figures: Figures): string {
  const rows = figures
    .orders('writers')
    .map((order) => [
      String(order['engine']),
      ...['clients', 'writing'].map((name) => count(Number(order[name]))),
      ...['perSecond', 'p50', 'p99', 'runs'].map((name) => digits(figures.median(order, name))),
    ]);
  const head = ['database', 'in flight', 'processes that write', 'per second', 'p50, ms', 'p99, ms', 'runs of a body'];
  return rows.length === 0 ? '' : table(head, rows);
}

function transfers(figures: Figures): string {
  const rows = figures
    .orders('transfers')
    .map((order) => [
      String(order['bank']),
      count(Number(order['clients'])),
      digits(figures.median(order, 'perSecond')),
    ]);
  return rows.length === 0 ? '' : table(['transfers by', 'in flight', 'per second'], rows);
}
