import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { S3Server } from '../../test/support/databases/s3-server.js';
import { inFolder } from '../durable/folder.js';
import { shownOrigin } from '../harness/figures.js';
import { build, originOf, RESULTS } from '../harness/launch.js';
import { count, table } from '../harness/markdown.js';
import { wholeOf } from '../peers/options.js';
import { checkBackup, measureRounds, measureSizes, uploadHistory } from './measure-backup.js';
import { openWorkload } from './workload.js';

const USAGE = `npm run bench -- s3 [options]
  --history 20000   batches in the shorter history; the other has ten times as many
  --seconds 75      time under load; the backup merges its objects after 64 rounds
  --smoke           small sizes: only checks that everything runs`;

async function compare(s3: S3Server, dir: string, history: number, seconds: number): Promise<void> {
  await using short = await openWorkload(join(dir, 'short'), history);
  await using long = await openWorkload(join(dir, 'long'), 10 * history);
  const workloads = [short, long];
  await Promise.all(workloads.map((workload) => uploadHistory(s3, workload)));
  // Concurrently, so that both get the same machine.
  const rounds = await Promise.all(workloads.map((workload) => measureRounds(s3, workload, seconds)));
  console.log(`${shownOrigin(originOf({}))}\nLoad average: ${loadavg()[0]!.toFixed(1)}\n`);
  await Promise.all(workloads.map((workload) => checkBackup(s3, workload)));
  const sizes = await Promise.all(workloads.map((workload) => measureSizes(s3, workload)));
  const lines = [rounds.map(({ column }) => column), sizes].flatMap((columns) =>
    Object.keys(columns[0]!).map((label) => [label, ...columns.map((column) => column[label]!)]),
  );
  console.log(table(['batches at the start', ...workloads.map((workload) => count(workload.history))], lines));
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { history: text, seconds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const history = wholeOf('history', values.history, values.smoke ? 100 : 20_000, 1);
  const seconds = wholeOf('seconds', values.seconds, values.smoke ? 3 : 75, 2);
  build();
  const s3 = await S3Server.start();
  await using _running = { [Symbol.asyncDispose]: () => s3.stop() };
  await inFolder(RESULTS, (dir) => compare(s3, dir, history, seconds));
}
