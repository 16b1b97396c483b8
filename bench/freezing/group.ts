import { inTurn, type Group } from '../harness/group.js';
import { digits, shownRatio, table } from '../harness/markdown.js';

/** By the name of the figure. `rate1` is from the driver of `tpcc`. */
const TITLES = {
  rate1: 'transactions derived from TPC-C',
  insert: 'transactions of one insert',
  update: 'transactions of one read and one update',
  get: 'reads by primary key',
  scan: 'rows of a scan',
};

/** The cost of `freezeRows`, for a store in memory in production mode. The edition's other rules stay on. */
export const freezing: Group = {
  measure(round, smoke) {
    const both = (order: { part: string; rows: number }) =>
      [false, true].map((freezeRows) => ({ ...order, heap: 4096, freezeRows }));
    const tpcc = { part: 'memory', peer: 'production', phases: [1], rows: smoke ? 300 : 20_000, smoke };
    const small = { part: 'small', rows: smoke ? 1000 : 50_000 };
    return [...inTurn('tpcc', both(tpcc), round), ...inTurn('freezing', both(small), round)];
  },
  report(figures) {
    const rows = Object.entries(TITLES).map(([name, title]) => [
      title,
      ...[false, true].map((freezeRows) => digits(figures.median(name, { freezeRows }))),
      shownRatio(figures.values(name, { freezeRows: true }), figures.values(name, { freezeRows: false })),
    ]);
    return table(['per second', 'with `freezeRows: false`', 'production', 'ratio'], rows);
  },
};
