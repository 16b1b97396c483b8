import { entriesUnder, type BatchSequences, type SequenceEntry, type Sequences } from './sequences.js';

/** A positive digest for each definition of a release, by names such as `table.tasks` and `command.add`. */
export type Digests = Readonly<Record<string, number>>;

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

/** The digest that marks a definition as removed, since a sequence cannot be deleted. */
const REMOVED = 0;

export function activeReleaseIn(sequences: Sequences): ActiveRelease {
  const number = sequences.get(NUMBER) ?? 0;
  const checksum = sequences.get(`${CHECKSUM_PREFIX}${number}`);
  return { number, since: sequences.get(SINCE) ?? 0, digests: digestsUnder(sequences, DIGEST_PREFIX), checksum };
}

export function digestsUnder(sequences: Sequences, prefix: string): Digests {
  return Object.fromEntries(entriesUnder(sequences, prefix).filter(([, digest]) => digest !== REMOVED));
}

/** The sequences that replace the digests under a prefix. */
export function digestSequences(prefix: string, before: Digests, after: Digests): SequenceEntry[] {
  const names = Object.keys({ ...before, ...after }).sort();
  return names.map((name) => [prefix + name, after[name] ?? REMOVED]);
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
