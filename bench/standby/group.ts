import { inTurn, type Group } from '../harness/group.js';
import { count, digits, table } from '../harness/markdown.js';

const ROWS = 500_000;
const SMOKE_ROWS = 5000;

const ENDS = { close: 'closes', kill: 'is killed' };

const sizesUpTo = (rows: number): readonly number[] => [rows, rows / 10];

/** The pause in writes while a standby takes over a folder. */
export const standby: Group = {
  measure(round, smoke) {
    const order = { part: 'handover', heap: 4096, overlapMs: smoke ? 100 : 1000 };
    const orders = sizesUpTo(smoke ? SMOKE_ROWS : ROWS).map((rows) => ({ ...order, rows }));
    return inTurn('standby', orders, round);
  },
  report(figures) {
    const lines = sizesUpTo(figures.sizes.rows).flatMap((rows) =>
      Object.entries(ENDS).map(([end, title]) => [
        count(rows),
        title,
        digits(figures.median(end, { rows })),
        digits(Math.max(...figures.values(end, { rows }))),
        digits(figures.median(`${end}Opened`, { rows })),
        digits(figures.median(`${end}Warming`, { rows }) / 1000),
      ]),
    );
    return table(['rows', 'the old process', 'pause, ms', 'longest, ms', 'until open, ms', 'until warm, s'], lines);
  },
};
