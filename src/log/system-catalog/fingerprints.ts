import type { SequenceEntry, Sequences } from './sequences.js';

const FINGERPRINT = 'memoir.dependency.fingerprint';

/** The fingerprint of a batch that is unknown, or has no id. */
export const NO_FINGERPRINT = 0;

export function fingerprintIn(sequences: Sequences): number {
  return sequences.get(FINGERPRINT) ?? NO_FINGERPRINT;
}

export function fingerprintEntry(fingerprint: number): SequenceEntry {
  return [FINGERPRINT, fingerprint];
}
