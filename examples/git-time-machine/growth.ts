import { timeline } from 'memoir';

import { summary } from './questions.js';
import type { History } from './tables.js';

const BARS_MAX = 16;
const BAR_WIDTH = 40;
/** The lengths of `2026-03-01 10:30`, `2026-03-01`, `2026-03` and `2026`. */
const PERIODS = [16, 10, 7, 4];

/** A bar for the number of files at the end of each day, month or year with commits: the shortest period that fits. */
export async function growthChart(store: History): Promise<readonly string[]> {
  const sizes: (readonly [time: string, files: number])[] = [];
  await timeline(store, summary, { to: store.head }).forEach(({ value: { latest, files } }) => {
    if (latest !== undefined) sizes.push([new Date(latest.committedAt * 1000).toISOString().replace('T', ' '), files]);
  });
  const charts = PERIODS.map((length) => new Map(sizes.map(([time, files]) => [time.slice(0, length), files])));
  const bars = charts.find(({ size }) => size <= BARS_MAX) ?? charts.at(-1)!;
  const most = Math.max(1, ...bars.values());
  // The dates of commits do not always increase.
  return [...bars.keys()].sort().map((period) => {
    const files = bars.get(period)!;
    return `${period} ${'█'.repeat(Math.ceil((files / most) * BAR_WIDTH))} ${files.toLocaleString('en')}`;
  });
}
