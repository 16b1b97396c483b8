import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { isProductOf, RESULTS, type Origin, type Sample } from '../harness/launch.js';

/** A run of `npm run bench`. */
export interface Summary extends Origin {
  readonly rounds: number;
  /** The largest share of processor time that the host of a virtual machine gave to others during a group. */
  readonly steal: number;
  readonly groups: Readonly<Record<string, readonly Sample[]>>;
  /** The origins of groups that were measured later, on other sources or another machine. */
  readonly origins?: Readonly<Record<string, Origin>>;
}

/** With fewer rounds, one disturbed round changes the median. */
export const ROUNDS_MIN = 3;

const PATH = join(RESULTS, 'published.json');

/** The run that the documentation shows. */
export function readPublished(): Summary | undefined {
  return existsSync(PATH) ? (JSON.parse(readFileSync(PATH, 'utf8')) as Summary) : undefined;
}

export function writePublished(summary: Summary): void {
  writeFileSync(PATH, compactJson(summary));
}

/** JSON with a line for each sample. */
export function compactJson({ groups, ...origin }: Summary): string {
  const fields = Object.entries(origin).map(([name, value]) => `"${name}":${JSON.stringify(value)},\n`);
  const lists = Object.entries(groups).map(
    ([name, samples]) => `"${name}":[\n${samples.map((sample) => JSON.stringify(sample)).join(',\n')}\n]`,
  );
  return `{\n${fields.join('')}"groups":{\n${lists.join(',\n')}\n}}\n`;
}

/** Throws unless a run can be published. @param kept the published run, if the new one is only a part */
export function checkPublishable(
  { commit, rounds }: Pick<Summary, 'commit' | 'rounds'>,
  kept: Summary | undefined,
): void {
  if (commit === 'unknown' || commit.endsWith('-dirty'))
    throw new Error(`nobody could reproduce a run at ${commit}: commit your changes first`);
  if (kept === undefined) return;
  if (rounds !== kept.rounds) throw new Error(`the published run was made with --rounds ${kept.rounds}: use the same`);
}

/** Replaces some groups of a run. They keep their own origin if memoir, Node or the machine differs. */
export function merged(kept: Summary | undefined, part: Summary, isSameProduct = isProductOf): Summary {
  if (kept === undefined) return part;
  const { made, machine, versions, commit } = part;
  const isSameHost = isDeepStrictEqual(machine, kept.machine) && versions['node'] === kept.versions['node'];
  const isSameRun = isSameHost && (commit === kept.commit || isSameProduct(kept.commit));
  const origins = new Map(Object.entries(kept.origins ?? {}));
  for (const name of Object.keys(part.groups)) {
    if (isSameRun) origins.delete(name);
    else origins.set(name, { made, machine, versions, commit });
  }
  return withoutReplacedRun(part, {
    ...kept,
    versions: isSameRun ? { ...kept.versions, ...versions } : kept.versions,
    steal: Math.max(kept.steal, part.steal),
    groups: { ...kept.groups, ...part.groups },
    origins: Object.fromEntries(origins),
  });
}

/** Once no group is left of the first run, the newest run takes its place. */
function withoutReplacedRun({ made, machine, commit }: Origin, summary: Summary): Summary {
  const origins = Object.entries(summary.origins ?? {});
  if (origins.length < Object.keys(summary.groups).length) return summary;
  const isNewest = ([, origin]: (typeof origins)[number]): boolean => origin.made === made;
  const versions = Object.fromEntries(origins.filter(isNewest).flatMap(([, one]) => Object.entries(one.versions)));
  const others = Object.fromEntries(origins.filter((one) => !isNewest(one)));
  return { ...summary, made, machine, commit, versions, origins: others };
}
