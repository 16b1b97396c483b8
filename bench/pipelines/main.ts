import { parseArgs } from 'node:util';

import { print, type Figures } from '../harness/figures.js';
import { build, run } from '../harness/launch.js';
import { digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';

const USAGE = `npm run bench -- pipelines [options]
  --events 200000    events in the log
  --rounds 5         rounds per case
  --smoke            small sizes: only checks that everything runs`;

const PARTS = ['transactions', 'background'];

function report(figures: Figures): string {
  const rows = PARTS.flatMap((part) => figures.orders(part)).map((order) => [
    order.part,
    String(order['perBatch']),
    digits(1e9 / figures.median(order, 'fold')!),
    ...['scanBy', 'groupBy'].map((name) =>
      shownRatio(ratioOf(figures.byRound(order, name), figures.byRound(order, 'fold'))),
    ),
  ]);
  const head = ['runs in', 'events per batch', 'fold, events per second', '`scanBy`', '`groupBy` and `scan`'];
  return ['**The rate of a pipeline, relative to the same fold**:', table(head, rows)].join('\n\n');
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { events: text, rounds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const rows = Number(values.events ?? (smoke ? 1000 : 200_000));
  const rounds = Number(values.rounds ?? (smoke ? 1 : 5));
  const jobs = PARTS.flatMap((part) => [1, 100].map((perBatch) => ({ part, rounds, rows, heap: 2048, perBatch })));
  build();
  print(run('pipelines', jobs, smoke), report);
}
