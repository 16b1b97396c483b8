import type { SequenceEntry, Sequences } from '../system-catalog/sequences.js';

const LISTED_PREFIX = 'memoir.setting.subscription-listed.';
const ADOPTED_PREFIX = 'memoir.setting.subscription-adopted.';
const NOT_ADOPTED = -1;

/** The offset just before the activation that listed a subscription. */
export function listedOffset(sequences: Sequences, name: string): number {
  return sequences.get(LISTED_PREFIX + name) ?? 0;
}

/** The offset adopted from a local subscription of that name, if there was one. */
export function adoptedOffset(sequences: Sequences, name: string): number | undefined {
  const offset = sequences.get(ADOPTED_PREFIX + name) ?? NOT_ADOPTED;
  return offset < 0 ? undefined : offset;
}

export function startEntries(name: string, listed: number, adopted: number | undefined): SequenceEntry[] {
  return [
    [LISTED_PREFIX + name, listed],
    [ADOPTED_PREFIX + name, adopted ?? NOT_ADOPTED],
  ];
}
