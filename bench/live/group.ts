import { inTurn, type Group } from '../harness/group.js';
import { count, digits, table } from '../harness/markdown.js';

const CASES = [
  ['no live query', { others: 0, affected: 0 }],
  ['10,000 live queries of other rows', { others: 10_000, affected: 0 }],
  ['1,000 live queries that it affects, of ten rows each', { others: 0, affected: 1000 }],
] as const;

export const live: Group = {
  measure(round, smoke) {
    const sizes = smoke ? { rows: 1000, repeats: 2 } : { rows: 100_000, repeats: 100 };
    const orders = CASES.map(([, queries]) => ({ part: 'write', heap: 2048, ...sizes, ...queries }));
    return inTurn('live', orders, round);
  },
  report(figures) {
    const rows = CASES.map(([title, queries]) => [title, digits(figures.median('ns', queries) / 1000)]);
    return table([`a write to one of ${count(figures.sizes.rows)} rows, with`, 'µs'], rows);
  },
};
