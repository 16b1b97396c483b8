import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { build, originOf, RESULTS, save } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { GROUPS } from './groups.js';
import { rewritePages, sectionsOf } from './pages.js';
import { checkPublishable, merged, readPublished, ROUNDS_MIN, writePublished } from './published.js';
import { runGroups } from './schedule.js';

const NAMES = Object.keys(GROUPS);

const USAGE = `npm run bench -- [options]
  --publish               store the run in bench/results, and rewrite the figures in the documentation
  --only a,b              some of ${NAMES.join(', ')}
  --rounds ${ROUNDS_MIN}              the rounds of each group; to publish, ${ROUNDS_MIN} or more
  --dir bench/results     the disk to measure; a temporary folder is created there
  --smoke                 small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { only: text, rounds: text, dir: text, publish: flag, smoke: flag, help: flag },
});

async function main(): Promise<void> {
  const { publish, smoke } = values;
  const names = listOf(values.only, NAMES, NAMES);
  const rounds = wholeOf('rounds', values.rounds, smoke ? 1 : ROUNDS_MIN, publish ? ROUNDS_MIN : 1);
  const origin = { ...originOf({}), rounds };
  let summary = publish && values.only !== undefined ? readPublished() : undefined;
  if (publish && smoke) throw new Error('a smoke run cannot be published');
  if (publish) checkPublishable(origin, summary);
  if (loadavg()[0]! > 1) console.error('The machine is busy: other work distorts the results.');
  build();
  await runGroups(Object.fromEntries(names.map((name) => [name, GROUPS[name]!])), {
    rounds,
    smoke,
    dir: resolve(values.dir ?? RESULTS),
    onGroup(name, part) {
      summary = merged(summary, { ...origin, ...part, versions: { ...origin.versions, ...part.versions } });
      save({ bench: 'summary', smoke, ...summary });
      if (publish) {
        writePublished(summary);
        rewritePages(summary);
      }
      console.error(`== ${name} is complete, ${process.uptime().toFixed(0)} s after the start`);
    },
    onError(name, error) {
      console.error(`== ${name} has failed:`, error);
      process.exitCode = 1;
    },
  });
  const { machine: _, ...sections } = sectionsOf(summary);
  for (const [name, section] of Object.entries(sections))
    if (section !== undefined) console.log(`## ${name}\n\n${section}\n`);
}

if (values.help) console.log(USAGE);
else await main();
