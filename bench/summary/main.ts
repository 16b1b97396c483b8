import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { build, originOf, RESULTS, save, type Sample } from '../harness/launch.js';
import { watchSteal } from '../harness/steal.js';
import { listOf, wholeOf } from '../peers/options.js';
import { GROUPS } from './groups.js';
import { rewritePages, sectionsOf } from './pages.js';
import { checkPublishable, merged, readPublished, ROUNDS_MIN, writePublished, type Summary } from './published.js';
import { runRounds } from './schedule.js';
import { FULL, SMOKE, type Sizes } from './sizes.js';

const NAMES = Object.keys(GROUPS);

const USAGE = `npm run bench -- [options]
  --publish               store the run in bench/results, and rewrite the figures in the documentation
  --only a,b              some of ${NAMES.join(', ')}
  --rounds 9              the rounds of each group; the default is 1, and to publish, ${ROUNDS_MIN} or more
  --dir bench/results     the disk to measure; a temporary folder is created there
  --smoke                 small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { only: text, rounds: text, dir: text, publish: flag, smoke: flag, help: flag },
});

/** Measures the groups. The run is saved after each round, so that an interrupted one keeps its samples. */
async function measured(names: readonly string[], sizes: Sizes, rounds: number): Promise<Summary> {
  const tasks = names.map((name) => ({ name, measure: (round: number) => GROUPS[name]!.measure(sizes, round) }));
  if (loadavg()[0]! > 1) console.error('The machine is busy: other work distorts the results.');
  build();
  const origin = originOf(
    Object.fromEntries(names.flatMap((name) => Object.entries(GROUPS[name]!.prepare?.(sizes) ?? {}))),
  );
  const groups: Record<string, readonly Sample[]> = {};
  const [begin, stealSoFar] = [performance.now(), watchSteal()];
  const elapsed = () => (performance.now() - begin) / 1000;
  const summary = (): Summary => ({ ...origin, steal: stealSoFar(), groups });
  await inFolder(resolve(values.dir ?? RESULTS), () =>
    runRounds(tasks, {
      rounds,
      onRound(name, samples, round) {
        groups[name] = [...(groups[name] ?? []), ...samples];
        save({ bench: 'summary', smoke: sizes.smoke, ...summary() });
        console.error(`== ${name}, round ${round}: ${elapsed().toFixed(0)} s since the start`);
      },
      onError(name, error) {
        // Or its tables would be published with fewer rounds.
        delete groups[name];
        console.error(`== ${name} has failed:`, error);
        process.exitCode = 1;
      },
    }),
  );
  return summary();
}

async function main(): Promise<void> {
  const { publish, smoke } = values;
  const names = listOf(values.only, NAMES, NAMES);
  const kept = publish && values.only !== undefined ? readPublished() : undefined;
  if (publish && smoke) throw new Error('a smoke run cannot be published');
  if (publish) checkPublishable(originOf({}).commit, kept);
  const least = publish ? ROUNDS_MIN : 1;
  const rounds = wholeOf('rounds', values.rounds, least, least);
  const summary = merged(kept, await measured(names, smoke ? SMOKE : FULL, rounds));
  if (publish) {
    writePublished(summary);
    rewritePages(summary);
  }
  const { machine: _, ...sections } = sectionsOf(summary);
  for (const [name, section] of Object.entries(sections))
    if (section !== undefined) console.log(`## ${name}\n\n${section}\n`);
}

if (values.help) console.log(USAGE);
else await main();
