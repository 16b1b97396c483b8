import { parseArgs } from 'node:util';

import { print, type Figures } from '../harness/figures.js';
import { build, rotated, run, type Order, type Sample } from '../harness/launch.js';
import { digits, shownRatio, size, table } from '../harness/markdown.js';
import { MODE_TITLES } from '../harness/mode.js';
import { ratioOf } from '../peers/statistics.js';

const USAGE = `npm run bench -- tpcc [options]
  --transactions 20000   transactions per phase; with fewer, a phase may have no snapshot
  --rounds 3             rounds per case
  --smoke                small sizes: only checks that everything runs`;

const PEERS: Readonly<Record<string, string>> = { sqlite: 'SQLite', ...MODE_TITLES };

/** `phases` has the numbers of transactions in flight. */
const PARTS = [
  { part: 'memory', phases: [1] },
  { part: 'folder', phases: [1, 32] },
];

const titleOf = (order: Order): string => `${order.part}, ${PEERS[order['peer'] as string]}`;

function checkAgreement(samples: readonly Sample[]): void {
  for (const { order, figures } of samples) {
    const first = samples.find((other) => other.order.part === order.part)!;
    for (const name of ['answers', 'tables'])
      if (figures[name] !== first.figures[name])
        throw new Error(`the ${name} of "${titleOf(order)}" differ from those of "${titleOf(first.order)}"`);
  }
}

function speedRows(figures: Figures, part: string, inFlight: number): string[][] {
  const rates = (order: Order) => figures.byRound(order, `rate${inFlight}`);
  const sqlite = figures.find(part, { peer: 'sqlite' })!;
  return figures
    .orders(part)
    .map((order) => [
      titleOf(order),
      String(inFlight),
      shownRatio(ratioOf(rates(sqlite), rates(order))),
      ...['rate', 'latency', 'stall', 'snapshots'].map((name) => digits(figures.median(order, `${name}${inFlight}`))),
    ]);
}

function report(figures: Figures): string {
  const speed = PARTS.flatMap(({ part, phases }) => phases.flatMap((inFlight) => speedRows(figures, part, inFlight)));
  const space = PARTS.flatMap(({ part }) => figures.orders(part)).map((order) => [
    titleOf(order),
    size(figures.median(order, 'heapUsed')),
    size(figures.median(order, 'rss')),
    digits(figures.median(order, 'bytes')),
  ]);
  return [
    table(['case', 'in flight', '× SQLite', 'per second', 'p99, ms', 'longest stall, ms', 'snapshots'], speed),
    table(['case', 'JavaScript heap', 'resident memory', 'stored bytes per transaction'], space),
  ].join('\n\n');
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { transactions: text, rounds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { sqlite } = process.versions;
  if (sqlite === undefined) throw new Error(`this benchmark needs node:sqlite, which Node ${process.version} lacks`);
  const { smoke } = values;
  const rows = Number(values.transactions ?? (smoke ? 300 : 20_000));
  const rounds = Number(values.rounds ?? (smoke ? 1 : 3));
  const jobs = PARTS.flatMap((part) =>
    Object.keys(PEERS).map((peer) => ({ ...part, peer, smoke, rounds, rows, heap: 4096 })),
  );
  build();
  const results = run('tpcc', jobs, smoke, { inTurn: rotated, versions: { sqlite } });
  checkAgreement(results.samples);
  print(results, report);
}
