import { inTurn, type Group } from '../harness/group.js';
import { measure } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { prepareSqlite } from '../peers/prepare.js';

const TITLES = {
  sqlite: 'SQLite builds the read model',
  rebuild: 'memoir opens, and rebuilds all five projections',
  opening: 'memoir opens without `codeVersion`, and verifies them',
  recorded: 'memoir opens with a recorded `codeVersion`',
};

export const scheduler: Group = {
  prepare: prepareSqlite,
  measure(round, smoke) {
    const sizes = { rows: smoke ? 2000 : 75_000, heap: 4096 };
    if (round === 1) measure('scheduler', { part: 'write', ...sizes }, round);
    const orders = Object.keys(TITLES).map((part) => ({ part, ...sizes }));
    return inTurn('scheduler', orders, round);
  },
  report(figures) {
    const rates = (part: string) => figures.values('perSecond', { part });
    // An opening with a recorded `codeVersion` folds no events, so it has no rate.
    const speedOf = (part: string) => [
      part === 'recorded' ? '' : digits(figures.median('perSecond', { part })),
      part === 'recorded' || part === 'sqlite' ? '' : shownRatio(rates(part), rates('sqlite')),
    ];
    return table(
      [`about ${count(figures.sizes.rows)} events in a folder`, 'ms', 'events per second', '× SQLite'],
      Object.entries(TITLES).map(([part, title]) => [title, digits(figures.median('ms', { part })), ...speedOf(part)]),
    );
  },
};
