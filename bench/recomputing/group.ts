import { inTurn, type Group } from '../harness/group.js';
import { measure } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';

const TITLES = {
  build: 'one build, by `store.rebuild`',
  readAt: 'twelve ascending month-ends, by `readAt`',
  timeline: 'a monthly `timeline`',
};

export const recomputing: Group = {
  measure(round, smoke) {
    const sizes = { rows: smoke ? 5000 : 200_000, heap: 4096 };
    if (round === 1) measure('recomputing', { part: 'write', ...sizes }, round);
    const orders = Object.keys(TITLES).map((part) => ({ part, ...sizes }));
    return inTurn('recomputing', orders, round);
  },
  report(figures) {
    const ms = (part: string) => figures.median('ms', { part });
    return table(
      [`a year of ${count(figures.sizes.rows)} events in a folder`, 'ms', 'builds'],
      Object.entries(TITLES).map(([part, title]) => [title, digits(ms(part)), digits(ms(part) / ms('build'))]),
    );
  },
};
