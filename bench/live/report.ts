import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';

/** Returns the table of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const orders = figures.orders('write');
  const alone = orders.find((order) => titleOf(order) === '')!;
  const lines = orders.map((order) => {
    const ratio = ratioOf(figures.byRound(alone, 'ns'), figures.byRound(order, 'ns'));
    const relative = order === alone ? '' : shownRatio(ratio);
    return [titleOf(order) || 'neither', digits(figures.median(order, 'ns')! / 1000), relative];
  });
  return table(['a write to a store with', 'µs', 'relative to one with neither'], lines);
}

/** What the store of a case has; empty for the baseline. */
export function titleOf({ subscribers, others, affected }: Order): string {
  if (subscribers !== 0) return subscribers === 1 ? 'one subscriber' : `${count(Number(subscribers))} subscribers`;
  if (others !== 0) return `${count(Number(others))} live queries of other rows`;
  return affected === 0 ? '' : `${count(Number(affected))} live queries that it affects, of ten rows each`;
}
