import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isProductOf, RESULTS, type Origin, type Sample } from '../harness/launch.js';

/** A run of `npm run bench`. */
export interface Summary extends Origin {
  readonly rounds: number;
  /** The largest share of processor time that the host of a virtual machine gave to others during a group. */
  readonly steal: number;
  readonly groups: Readonly<Record<string, readonly Sample[]>>;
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
  isSameProduct = isProductOf,
): void {
  if (commit === 'unknown' || commit.endsWith('-dirty'))
    throw new Error(`nobody could reproduce a run at ${commit}: commit your changes first`);
  if (kept === undefined) return;
  if (!isSameProduct(kept.commit))
    throw new Error(`memoir has changed since the published run of ${kept.commit}: measure everything, without --only`);
  if (rounds !== kept.rounds) throw new Error(`the published run was made with --rounds ${kept.rounds}: use the same`);
}

/** Replaces some groups of a run. */
export function merged(kept: Summary | undefined, part: Summary): Summary {
  if (kept === undefined) return part;
  return {
    ...kept,
    versions: { ...kept.versions, ...part.versions },
    steal: Math.max(kept.steal, part.steal),
    groups: { ...kept.groups, ...part.groups },
  };
}
