import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { wholeOf } from '../peers/options.js';
import { Figures } from './figures.js';
import type { Group } from './group.js';
import { build, RESULTS, type Sample } from './launch.js';

/** Measures a group that is not part of the summary, and prints its table. Takes `--rounds`, `--dir` and `--smoke`. */
export async function runAlone(group: Group): Promise<void> {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string' },
      dir: { type: 'string', default: RESULTS },
      smoke: { type: 'boolean', default: false },
    },
  });
  const rounds = wholeOf('rounds', values.rounds, values.smoke ? 1 : 3, 1);
  build();
  const samples: Sample[] = [];
  await inFolder(values.dir, async () => {
    for (let round = 1; round <= rounds; round++) samples.push(...(await group.measure(round, values.smoke)));
  });
  console.log(group.report(new Figures(samples)));
}
