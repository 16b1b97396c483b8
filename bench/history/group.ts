import type { Group } from '../harness/group.js';
import { measure } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { prepareSqlite } from '../peers/prepare.js';

export const history: Group = {
  prepare: prepareSqlite,
  measure(round, smoke) {
    const sizes = { rows: smoke ? 10_000 : 200_000, heap: 4096 };
    if (round === 1) measure('history', { part: 'write', ...sizes }, round);
    return [measure('history', { part: 'read', ...sizes }, round)];
  },
  report(figures) {
    const ms = (name: string) => digits(figures.median(name));
    return table(
      [`ms, with ${count(figures.sizes.rows)} transactions in a folder`, 'memoir', 'SQLite'],
      [
        ['read a stream of 100 events', ms('stream'), ms('sqlite')],
        ['read 100 versions of a row', ms('history'), ''],
        ['the first `asOf`, of a random offset', ms('asOf'), ''],
      ],
    );
  },
};
