import { loadavg } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { installCommand, isInstalled, versionsOf } from '../durable/prepare.js';
import { shownOrigin } from '../harness/figures.js';
import { build, originOf, ROOT, save } from '../harness/launch.js';
import { watchSteal } from '../harness/steal.js';
import { listOf, wholeOf } from '../peers/options.js';
import { buildMemdb, hasMemdb, hasMsgpack, INSTALL_GO, versionsOf as versionsInMemory } from '../peers/prepare.js';
import { groupsOf, SIZES, SMOKE, type Group, type GroupName, type Times } from './groups.js';
import { linesOf, type Line } from './lines.js';
import { report, ROUNDS_MIN, type Samples } from './report.js';

const NAMES = [...new Set(linesOf(SIZES).map(({ name }) => name))];
const GO = 'go-memdb';

const USAGE = `npm run bench -- [options]
  --only a,b              some of ${NAMES.join(', ')}
  --rounds 9              rounds per case; the default is as many as ten minutes allow, up to 9
  --dir bench/results     the disk to measure; a temporary folder is created there
  --smoke                 small sizes: only checks that everything runs`;

/** The stores that are not installed. */
function missingFor(lines: readonly Line[]): ReadonlySet<string> {
  const stores = new Set(lines.flatMap(({ than }) => than ?? []));
  return new Set([...stores].filter((name) => !(name === GO ? hasMemdb() && hasMsgpack() : isInstalled(name))));
}

/** Says how to install them. */
function hintsFor(missing: ReadonlySet<string>): readonly string[] {
  const hint = (names: readonly string[], command: string) =>
    names.length === 0 ? [] : [`Not installed: ${names.join(', ')}. Install what is missing with:\n\n    ${command}`];
  const packages = [...missing].filter((name) => name !== GO);
  return [...hint(missing.has(GO) ? [GO] : [], INSTALL_GO), ...hint(packages, installCommand(packages))];
}

/** The time for all rounds, in s since the start of the program. */
const END = 9.5 * 60;

/**
 * Runs each store once per round. The order rotates, so that none is always first or last.
 *
 * @param end the time after which no round begins that would end later, in s since the start of the program
 * @param rounds the exact number of rounds; by default, it depends on the time that is left
 */
async function measured(
  { title, prepare, measure, ...group }: Group,
  lines: readonly Line[],
  end: number,
  rounds?: number,
): Promise<Samples> {
  const peers = [...new Set(lines.flatMap(({ by = 'memoir', than = by }) => [by, than]))];
  const times = [...new Set(lines.map(({ time }) => time))];
  const samples: Record<string, Times[]> = Object.fromEntries(peers.map((peer) => [peer, []]));
  for (const peer of peers) prepare?.(peer);
  const most = rounds ?? group.rounds;
  const least = rounds ?? (group.isLong === true ? 1 : ROUNDS_MIN);
  let took = 0;
  for (let round = 0; round < most && (round < least || performance.now() + took < 1000 * end); round++) {
    const begin = performance.now();
    const order = peers.map((_, k) => peers[(round + k) % peers.length]!);
    for (const [k, result] of (await measure(order, times)).entries()) samples[order[k]!]!.push(result);
    took = performance.now() - begin;
    console.error(`${title}: round ${round + 1} of ${most}, ${(took / 1000).toFixed(1)} s`);
  }
  return samples;
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { only: text, rounds: text, dir: text, smoke: flag, help: flag } });

async function main(): Promise<void> {
  const { smoke } = values;
  const load = loadavg()[0]!;
  const busy = `The load of the machine was ${load.toFixed(1)} at the start: other work distorts the results.`;
  if (load > 1) console.error(busy);
  const rounds = values.rounds === undefined && !smoke ? undefined : wholeOf('rounds', values.rounds, 1, 1);
  const only = listOf(values.only, NAMES, NAMES);
  const sizes = smoke ? SMOKE : SIZES;
  const lines = linesOf(sizes).filter(({ name }) => only.includes(name));
  const missing = missingFor(lines);
  const hints = hintsFor(missing);
  for (const hint of hints) console.error(hint);

  build();
  const runnable = lines.filter(({ than = '' }) => !missing.has(than));
  const stores = [...new Set(runnable.flatMap(({ than }) => than ?? []))];
  if (stores.includes(GO)) buildMemdb();
  const origin = originOf({
    ...versionsOf(stores.filter((name) => name !== GO)),
    ...(stores.includes(GO) && versionsInMemory([GO])),
  });
  const samples: Partial<Record<GroupName, Samples>> = {};
  const stealSoFar = watchSteal();
  await inFolder(resolve(values.dir ?? join(ROOT, 'bench/results')), async () => {
    const groups = (Object.entries(groupsOf(sizes)) as [GroupName, Group][])
      .map(([name, group]) => ({ name, group, own: runnable.filter((line) => line.group === name) }))
      .filter(({ own }) => own.length > 0);
    let end = END - groups.reduce((sum, { group }) => sum + group.seconds, 0);
    for (const { name, group, own } of groups) {
      end += group.seconds;
      try {
        samples[name] = await measured(group, own, end, rounds);
      } catch (error) {
        console.error(`${group.title}: ${error instanceof Error ? error.message : String(error)}`);
        process.exitCode = 1;
      }
    }
  });
  const steal = stealSoFar();
  const results = { bench: 'summary', smoke, ...origin, steal, samples };
  console.error(save(results));

  const versions = stores.map((name) => `${name} ${origin.versions[name]}`);
  const about = [
    'Results are medians of the ratios within each round [95 % interval]. * A time, less is better.',
    `Measured on ${[shownOrigin(origin), ...versions].join(', ')}.`,
    ...(steal > 0 ? [`Steal time: ${(100 * steal).toFixed(1)} %.`] : []),
  ].join(' ');
  console.log([report(lines, samples, missing), about, ...(load > 1 ? [busy] : []), ...hints].join('\n\n'));
}

if (values.help) console.log(USAGE);
else await main();
