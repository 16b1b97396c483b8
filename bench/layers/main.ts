import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { print } from '../harness/figures.js';
import { build, originOf, RESULTS, save, type Sample } from '../harness/launch.js';
import { wholeOf } from '../peers/options.js';
import { measureRound, report } from './rounds.js';

const USAGE = `npm run bench -- layers [options]
  --rounds 5     rounds of all ways of writing
  --smoke        small sizes: only checks that everything runs`;

const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { rounds: { type: 'string' }, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const rounds = wholeOf('rounds', values.rounds, smoke ? 1 : 5, 1);
  const samples: Sample[] = [];
  build();
  await inFolder(RESULTS, async () => {
    for (let round = 1; round <= rounds; round++) samples.push(...(await measureRound(smoke, round)));
  });
  const results = { bench: 'layers', smoke, ...originOf({}), samples };
  console.error(save(results));
  print(results, report);
}
