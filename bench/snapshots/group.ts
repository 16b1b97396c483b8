import { inTurn, type Group } from '../harness/group.js';
import { digits, shownRatio, table } from '../harness/markdown.js';

const LOADS = [
  { title: '1,000 transactions of one update', inFlight: 1000, rowsPerTransaction: 1 },
  { title: '4 transactions of 1,000 updates', inFlight: 4, rowsPerTransaction: 1000 },
];

/** What snapshots cost writers that saturate a folder, and how long the log after the newest snapshot gets. */
export const snapshots: Group = {
  measure(round, smoke) {
    const orders = LOADS.flatMap(({ inFlight, rowsPerTransaction }) =>
      [true, false].map((hasSnapshots) => ({
        part: 'updates',
        rows: smoke ? 2000 : 200_000,
        heap: 4096,
        inFlight,
        rowsPerTransaction,
        hasSnapshots,
      })),
    );
    return inTurn('snapshots', orders, round);
  },
  report(figures) {
    const rows = LOADS.map(({ title, inFlight }) => {
      const own = { inFlight, hasSnapshots: true };
      const without = { inFlight, hasSnapshots: false };
      return [
        title,
        digits(figures.median('perSecond', own)),
        shownRatio(figures.values('perSecond', own), figures.values('perSecond', without)),
        ...['longestWaitMs', 'snapshots', 'tail'].map((name) => digits(figures.median(name, own))),
      ];
    });
    const titles = ['updates per second', '× without snapshots', 'longest wait, ms', 'snapshots'];
    return table(['in flight', ...titles, 'longest tail, × snapshot'], rows);
  },
};
