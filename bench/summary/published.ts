import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { RESULTS, type Origin, type Sample } from '../harness/launch.js';

/** A run of `npm run bench`. */
export interface Summary extends Origin {
  /** The share of processor time that the host of a virtual machine gave to others. */
  readonly steal: number;
  readonly groups: Readonly<Record<string, readonly Sample[]>>;
}

/** With fewer rounds, the noise of a machine can reverse a comparison. */
export const ROUNDS_MIN = 5;

const PATH = join(RESULTS, 'published.json');

/** The run that the documentation shows. */
export function readPublished(): Summary | undefined {
  return existsSync(PATH) ? (JSON.parse(readFileSync(PATH, 'utf8')) as Summary) : undefined;
}

export function writePublished(summary: Summary): void {
  writeFileSync(PATH, `${JSON.stringify(summary, undefined, 1)}\n`);
}

/** Throws unless a run at this commit can be published. @param kept the published run, if the new one is only a part */
export function checkPublishable(commit: string, kept: Pick<Summary, 'commit'> | undefined): void {
  if (commit === 'unknown' || commit.endsWith('-dirty'))
    throw new Error(`nobody could reproduce a run at ${commit}: commit your changes first`);
  if (kept !== undefined && kept.commit !== commit)
    throw new Error(`the published run is of commit ${kept.commit}, not ${commit}: measure everything, without --only`);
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
