// Reads the outcome rules of stored entries. A release of a node records them among its digests. A machine without a
// release records only the version to which it has switched.

import { CURRENT_RULES, type OutcomeRules } from '../../core/outcome-rules.js';
import type { Digests } from '../../log/system-catalog/definitions.js';
import { rulesVersionIn } from '../../log/system-catalog/rules.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { activeReleaseIn } from '../../log/upgrade/active-release.js';

/** The options with which memoir 0.12 or earlier applied a machine's entries. No entry records them. */
export interface PreviousOptions {
  /** `shallow` if the program passed that, or ran on memoir 0.4 or earlier. Default: `deep`. */
  readonly updateCopy?: 'deep' | 'shallow' | undefined;
  /** True if the program passed that. Development mode has always frozen rows. Default: false. */
  readonly freezeRows?: boolean | undefined;
}

/** What decides the rules before version 3, besides the record. */
export interface UnrecordedRules extends PreviousOptions {
  readonly mode: NonNullable<OutcomeRules['mode']>;
}

/** The name of the digest of `OutcomeRules.version`. A release with rules of version 0 lacks it. */
export const RULES_DIGEST = 'option.rules';

/** A release with rules of version 0 has each of these digests only if it has chosen the option. */
const OPTION_DIGESTS = [
  'option.edition',
  'option.updateCopy',
  'option.undefinedInPatch',
  'option.readOnlyDates',
  'option.requireStableRows',
  'option.requireFreshProjections',
  'option.projectionPast',
] as const;

export function hasOldRules(digests: Digests): boolean {
  return !(RULES_DIGEST in digests);
}

/** The rules of version 0 for a release with these digests, or with none for a machine without a release. */
export function oldRules(digests: Digests, unrecorded: UnrecordedRules): OutcomeRules {
  const has = (name: (typeof OPTION_DIGESTS)[number]): boolean => name in digests;
  return {
    version: 0,
    mode: unrecorded.mode,
    freezeRows: unrecorded.mode === 'development' || (unrecorded.freezeRows ?? has('option.edition')),
    readOnlyDates: has('option.readOnlyDates'),
    updateCopy: has('option.updateCopy') ? 'shallow' : 'deep',
    undefinedInPatch: has('option.undefinedInPatch') ? 'refuse' : 'clear',
    requireStableRows: has('option.requireStableRows'),
    requireFreshProjections: has('option.requireFreshProjections'),
  };
}

/** The rules of the entries that follow a state. */
export function rulesIn(sequences: Sequences, unrecorded: UnrecordedRules): OutcomeRules {
  const { number, digests } = activeReleaseIn(sequences);
  if (number > 0) return hasOldRules(digests) ? oldRules(digests, unrecorded) : switchedRules(1, unrecorded);
  if (rulesVersionIn(sequences) > 0) return switchedRules(rulesVersionIn(sequences), unrecorded);
  return { ...oldRules({}, unrecorded), updateCopy: unrecorded.updateCopy ?? 'deep' };
}

/** The rules of a version above 0. */
export function switchedRules(version: number, { mode }: UnrecordedRules): OutcomeRules {
  return { ...CURRENT_RULES, version, mode: version < 3 ? mode : undefined };
}

/** Replaces the digests of a release's rules by those of a record with rules of version 0. */
export function withOldRules(own: Digests, recorded: Digests): Digests {
  const isOfRules = ([name]: readonly [string, number]): boolean =>
    name === RULES_DIGEST || (OPTION_DIGESTS as readonly string[]).includes(name);
  const definitions = Object.entries(own).filter((entry) => !isOfRules(entry));
  return Object.fromEntries([...definitions, ...Object.entries(recorded).filter(isOfRules)]);
}
