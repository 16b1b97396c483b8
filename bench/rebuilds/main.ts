import { parseArgs } from 'node:util';

import { withDatabase } from '../cluster/database.js';
import { print, type Figures } from '../harness/figures.js';
import { build, run } from '../harness/launch.js';
import { digits, table } from '../harness/markdown.js';
import { measureCluster } from './cluster.js';

const USAGE = `npm run bench -- rebuilds [options]
  --rows 100000      derived rows, all of which change; the log has three events for each
  --rounds 5         rounds per case
  --cluster          three nodes on raftd, instead of a folder and PostgreSQL
  --smoke            small sizes: only checks that everything runs`;

const PARTS = ['folder', 'PostgreSQL'];
const CASES = ['unchanged', 'blocking', 'online'];

function report(figures: Figures): string {
  const rows = PARTS.flatMap((part) => figures.orders(part)).map((order) => [
    order.part,
    String(order['rebuild']),
    ...['opening', 'longestWrite', 'readable'].map((name) => digits(figures.median(order, name))),
  ]);
  const head = ['log', 'projection', 'opening', 'longest write afterwards', 'until the table is readable'];
  return ['**Opening with a changed projection, in ms**:', table(head, rows)].join('\n\n');
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { rows: text, rounds: text, cluster: flag, smoke: flag, help: flag } });
const { smoke } = values;
const rows = Number(values.rows ?? (smoke ? 1000 : 100_000));
const rounds = Number(values.rounds ?? (smoke ? 1 : 5));
if (values.help) {
  console.log(USAGE);
} else if (values.cluster) {
  build();
  console.log(await measureCluster(rows, rounds));
} else {
  build();
  const results = await withDatabase('postgres', true, ([url]) => {
    const jobs = PARTS.flatMap((part) => CASES.map((rebuild) => ({ part, rebuild, rounds, rows, heap: 2048, url })));
    return Promise.resolve(run('rebuilds', jobs, smoke));
  });
  print(results, report);
}
