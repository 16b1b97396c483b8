import type { StoreSummary } from '../stores/store-summary.js';
import { countOf } from './log-facts.js';
import { printable } from './terminal.js';
import { padToWidth } from './text-width.js';

const HEADER = ['store', 'release', 'parked timers', 'parked deliveries', 'left to a newer release'];
const UNLISTED = 'before the list';

/** The lines of `memoir stores`. The widths are known in advance, so that each line can be printed at once. */
export function storesTable(nameWidth: number) {
  const widths = HEADER.map(({ length }, i) => Math.max(length, [nameWidth, UNLISTED.length][i] ?? 0));
  const line = (cells: readonly string[]): string => {
    const padded = cells.map((cell, i) => padToWidth(printable(cell), widths[i]!));
    return `${padded.join('  ').trimEnd()}\n`;
  };
  return { header: line(HEADER), lineOf: (store: StoreSummary) => line([store.name, ...cellsOf(store)]) };
}

function cellsOf(store: StoreSummary): readonly string[] {
  if (store.state === 'empty') return ['empty'];
  if (store.state === 'unreadable') return [`cannot be read: ${store.error}`];
  const { state, release, parkedTimers, parkedDeliveries, leftTimers, leftEffects } = store;
  const left = [
    ...(leftTimers > 0 ? [countOf(leftTimers, 'timer')] : []),
    ...leftEffects.map((effect) => `events for ${effect}`),
  ];
  const releaseText = { current: `${release}`, behind: `${release} (behind)`, unlisted: UNLISTED }[state];
  return [releaseText, String(parkedTimers), String(parkedDeliveries), left.join(', ')];
}
