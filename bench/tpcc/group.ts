import type { Figures } from '../harness/figures.js';
import { inTurn, type Group } from '../harness/group.js';
import type { Order, Sample } from '../harness/launch.js';
import { digits, shownRatio, size, table } from '../harness/markdown.js';

const PEERS: Readonly<Record<string, string>> = {
  memoir: 'memoir',
  sqlite: 'SQLite',
};

/** `phases` has the numbers of transactions in flight. */
const PARTS = [
  { part: 'memory', phases: [1] },
  { part: 'folder', phases: [1, 32] },
];

const casesOf = (part: string) => Object.keys(PEERS).map((peer) => ({ part, peer }));
const titleOf = (order: Partial<Order>): string => `${order.part}, ${PEERS[order['peer'] as string]}`;

function checkAgreement(samples: readonly Sample[]): void {
  for (const { order, figures } of samples) {
    const first = samples.find((other) => other.order.part === order.part)!;
    for (const name of ['answers', 'tables'])
      if (figures[name] !== first.figures[name])
        throw new Error(`the ${name} of "${titleOf(order)}" differ from those of "${titleOf(first.order)}"`);
  }
}

function speedRows(figures: Figures, part: string, inFlight: number): string[][] {
  const rates = (peer: string) => figures.values(`rate${inFlight}`, { part, peer });
  return casesOf(part).map((order) => [
    titleOf(order),
    String(inFlight),
    order.peer === 'sqlite' ? '' : shownRatio(rates(order.peer), rates('sqlite')),
    ...['rate', 'latency', 'stall', 'snapshots'].map((name) => digits(figures.median(`${name}${inFlight}`, order))),
  ]);
}

function report(figures: Figures): string {
  const speed = PARTS.flatMap(({ part, phases }) => phases.flatMap((inFlight) => speedRows(figures, part, inFlight)));
  const space = PARTS.flatMap(({ part }) => casesOf(part)).map((order) => [
    titleOf(order),
    size(figures.median('heapUsed', order)),
    size(figures.median('rss', order)),
    order.part === 'memory' ? '' : digits(figures.median('bytes', order)),
  ]);
  return [
    table(['case', 'in flight', '× SQLite', 'per second', 'p99, ms', 'longest stall, ms', 'snapshots'], speed),
    table(['case', 'JavaScript heap', 'resident memory', 'stored bytes per transaction'], space),
  ].join('\n\n');
}

export const tpcc: Group = {
  prepare: () => ({ 'node:sqlite': process.versions['sqlite']! }),
  measure(round, smoke) {
    // All rounds run the same transactions. With fewer than these, a folder may get no snapshot.
    const common = { rows: smoke ? 300 : 20_000, heap: 4096, smoke, checksTables: round === 1 };
    const samples = PARTS.flatMap(({ part, phases }) => {
      const orders = casesOf(part).map((one) => ({ ...one, phases, ...common }));
      return inTurn('tpcc', orders, round);
    });
    checkAgreement(samples);
    return samples;
  },
  report,
};
