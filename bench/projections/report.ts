import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { MODE_TITLES, modeOf } from '../harness/mode.js';
import { ratioOf } from '../peers/statistics.js';

/** The measured folds; `none` is the baseline. */
export const FOLDS = ['none', 'window', 'groupBy, count, sum, average', 'groupBy, max', 'topN of 10', 'join'] as const;

/** Returns the tables of this benchmark as Markdown. */
export function report(figures: Figures): string {
  return [foldsOf(figures), rebuildsOf(figures)].join('\n\n');
}

const titleOf = (order: Order): string => `${count(order.rows)} rows, ${MODE_TITLES[modeOf(order)]}`;

function foldsOf(figures: Figures): string {
  const baselines = figures.orders('folds').filter(({ fold }) => fold === 'none');
  const rows = FOLDS.map((fold) => [
    fold === 'none' ? 'no fold' : fold,
    ...baselines.map((baseline) => digits(figures.median({ ...baseline, fold }, 'ns')! / 1000)),
  ]);
  const about = '**A transaction that updates a row and emits an event**, in µs:';
  return [about, table(['with', ...baselines.map(titleOf)], rows)].join('\n\n');
}

function rebuildsOf(figures: Figures): string {
  const rows = figures
    .orders('rebuild')
    .map((order) => [
      titleOf(order),
      digits(figures.median(order, 'ms')),
      digits(1e9 / figures.median(order, 'beside')!),
      shownRatio(ratioOf(figures.byRound(order, 'beside'), figures.byRound(order, 'alone'))),
    ]);
  const head = ['', 'duration, ms', 'transactions per second meanwhile', 'relative to no rebuild'];
  return ['**A rebuild from rows, during writes**:', table(head, rows)].join('\n\n');
}
