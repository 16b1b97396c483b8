import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { available, prepare } from '../durable/prepare.js';
import { print } from '../harness/figures.js';
import { originOf, RESULTS, save, type Sample } from '../harness/launch.js';
import { wholeOf } from '../peers/options.js';
import { FULL, SMOKE, SQLITE } from './cases.js';
import { measureRestarts } from './measure.js';
import { report } from './report.js';

const USAGE = `npm run bench -- restart [options]
  --rows 500000           rows to open
  --events 200000         events to replay
  --rounds 1              rounds; all read the same folders
  --dir bench/results     the disk to measure; a temporary folder is created there
  --smoke                 small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { rows: text, events: text, rounds: text, dir: text, smoke: flag, help: flag },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { rows, events } = values.smoke ? SMOKE : FULL;
  const sizes = { rows: wholeOf('rows', values.rows, rows, 1), events: wholeOf('events', values.events, events, 1) };
  const rounds = wholeOf('rounds', values.rounds, 1, 1);
  const stores = available([SQLITE], values);
  const samples: Sample[] = [];
  const results = { bench: 'restart', smoke: values.smoke, ...originOf(prepare(stores)), samples };
  await inFolder(resolve(values.dir ?? RESULTS), () => {
    for (let round = 1; round <= rounds; round++) {
      samples.push(...measureRestarts(stores, sizes, round));
      console.error(save(results));
    }
  });
  print(results, report);
}
