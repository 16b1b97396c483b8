import { inTurn, type Group } from '../harness/group.js';
import { digits, table } from '../harness/markdown.js';

const SOURCES = {
  memory: 'history in memory',
  folder: 'history in a folder',
  live: 'a folder, while 100 writers commit without syncs',
};
const READERS = { follow: '`follow`', subscribe: '`changes` with `ack`', concatMap: 'the same in `concatMap`' };

export const streams: Group = {
  measure(round, smoke) {
    const orders = Object.keys(SOURCES).map((part) => ({ part, rows: smoke ? 500 : 20_000, heap: 4096 }));
    return inTurn('streams', orders, round);
  },
  report(figures) {
    const rows = Object.entries(SOURCES).map(([part, title]) => [
      title,
      ...Object.keys(READERS).map((name) => digits(figures.median(name, { part }))),
    ]);
    return table(['batches of one row per second, from', ...Object.values(READERS)], rows);
  },
};
