import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { build, rotated, run } from '../harness/launch.js';
import { wholeOf } from '../peers/options.js';
import { casesOf } from './cases.js';
import { report } from './report.js';

const USAGE = `npm run bench -- live [options]
  --rounds 9    rounds per case
  --smoke       small sizes: only checks that everything runs`;

const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { rounds: { type: 'string' }, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const rounds = wholeOf('rounds', values.rounds, smoke ? 1 : 9, 1);
  build();
  const jobs = Object.values(casesOf(smoke)).map((order) => ({ ...order, rounds }));
  const inTurn = (_: unknown, round: number) => rotated(jobs, round);
  print(run('live', jobs, smoke, { inTurn }), report);
}
