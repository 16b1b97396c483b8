import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { build, rotated, run } from '../harness/launch.js';
import { report } from './report.js';

const USAGE = `npm run bench -- replay [options]
  --commands 50000     commands per case
  --rows 300000        rows of the store that is forked
  --rounds 6           rounds per case
  --smoke              small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { commands: text, rows: text, rounds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const base = { rounds: Number(values.rounds ?? (smoke ? 1 : 6)), heap: 4096 };
  const commands = Number(values.commands ?? (smoke ? 400 : 50_000));
  const served = [1, 40].flatMap((perRequest) =>
    [false, true].map((record) => ({ ...base, part: 'commands', rows: 10_000, commands, perRequest, record })),
  );
  const fork = { ...base, part: 'fork', rows: Number(values.rows ?? (smoke ? 1000 : 300_000)) };
  build();
  print(run('replay', [...served, fork], smoke, { inTurn: rotated }), report);
}
