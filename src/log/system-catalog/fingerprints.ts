import type { SequenceEntry, Sequences } from './sequences.js';

const FINGERPRINT = 'memoir.dependency.fingerprint';
const CODE_VERSION = 'memoir.dependency.codeVersion';

/** The fingerprint of a batch that is unknown, or has no id. */
export const NO_FINGERPRINT = 0;

export function fingerprintIn(sequences: Sequences): number {
  return sequences.get(FINGERPRINT) ?? NO_FINGERPRINT;
}

export function fingerprintEntry(fingerprint: number): SequenceEntry {
  return [FINGERPRINT, fingerprint];
}

/**
 * The digest of the `codeVersion` that has verified the rows of the snapshot; 0 or undefined if none has. A release
 * that does not know this sequence drops it, since a background projection starts with new sequences.
 */
export function codeVersionIn(sequences: Sequences): number | undefined {
  return sequences.get(CODE_VERSION);
}

export function codeVersionEntry(digest: number | undefined): SequenceEntry {
  return [CODE_VERSION, digest ?? 0];
}
