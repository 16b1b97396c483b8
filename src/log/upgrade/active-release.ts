// Up to memoir 0.13, the state of a cluster had its active release: a number, and a digest of each definition.

import { digestSequences, digestsUnder, type Digests } from '../system-catalog/definitions.js';
import { entriesUnder, type BatchSequences, type Sequences } from '../system-catalog/sequences.js';

export interface ActiveRelease {
  /** 0 if no release has been activated. */
  readonly number: number;
  /** The index of the entry that has activated it; 0 if no command came before that. */
  readonly since: number;
  readonly digests: Digests;
  /** A digest of the option `checksum`, if the activation has recorded one. */
  readonly checksum?: number | undefined;
}

const NUMBER = 'memoir.setting.release';
const SINCE = 'memoir.setting.release-since';
const DIGEST_PREFIX = 'memoir.setting.release.';

/** Followed by the release number, so that a release activated without a checksum does not inherit an older one. */
const CHECKSUM_PREFIX = 'memoir.setting.release-checksum.';

/** The name of the digest that only a release with the option `record` has. */
export const RECORD_DIGEST = 'option.record';

export function activeReleaseIn(sequences: Sequences): ActiveRelease {
  const number = sequences.get(NUMBER) ?? 0;
  const checksum = sequences.get(`${CHECKSUM_PREFIX}${number}`);
  return { number, since: sequences.get(SINCE) ?? 0, digests: digestsUnder(sequences, DIGEST_PREFIX), checksum };
}

/** True if the active release records its commands, or an earlier one did. */
export function hasRecorded(sequences: Sequences): boolean {
  return entriesUnder(sequences, DIGEST_PREFIX).some(([name]) => name === RECORD_DIGEST);
}

/** The sequences that replace one active release by another. */
export function releaseSequences(before: ActiveRelease, after: ActiveRelease): BatchSequences {
  const digests = digestSequences(DIGEST_PREFIX, before.digests, after.digests);
  const checksum = after.checksum !== undefined && { [`${CHECKSUM_PREFIX}${after.number}`]: after.checksum };
  return { [NUMBER]: after.number, [SINCE]: after.since, ...Object.fromEntries(digests), ...checksum };
}
