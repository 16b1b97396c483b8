import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { build, run } from '../harness/launch.js';
import { FOLDS, report } from './report.js';

const USAGE = `npm run bench -- projections [options]
  --rows 10000,1000000    rows in the store
  --rounds 5              rounds per case
  --smoke                 small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { rows: text, rounds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const sizes = (values.rows ?? (smoke ? '1000' : '10000,1000000')).split(',').map(Number);
  const rounds = Number(values.rounds ?? (smoke ? 1 : 5));
  const jobs = sizes.flatMap((rows) => {
    const base = { rounds, rows, heap: Math.max(2048, Math.ceil(rows / 200)) };
    return [...FOLDS.map((fold) => ({ ...base, part: 'folds', fold })), { ...base, part: 'rebuild', fold: 'none' }];
  });
  build();
  print(run('projections', jobs, smoke), report);
}
