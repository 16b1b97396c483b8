import { entriesUnder, valueIn, type AnySequences, type CatalogWriter, type Sequences } from './sequences.js';

const STATE_PREFIX = 'memoir.setting.streams.';
export const FORGOTTEN_SEQUENCE = 'memoir.forgotten-streams';

/** The prefixes of the streams that are part of the state. */
export function streamPrefixesIn(sequences: Sequences): readonly string[] {
  return entriesUnder(sequences, STATE_PREFIX).map(([prefix]) => prefix);
}

export function recordStreamPrefix(tx: CatalogWriter, prefix: string): void {
  tx.recordSequence(STATE_PREFIX + prefix, tx.offset);
}

export function hasForgottenStream(sequences: AnySequences): boolean {
  return valueIn(sequences, FORGOTTEN_SEQUENCE) !== undefined;
}

export function recordForgottenStream(tx: CatalogWriter): void {
  tx.recordSequence(FORGOTTEN_SEQUENCE, tx.offset);
}

/** True for a sequence that makes streams part of the state. */
export const isStreamSetting = (sequence: string): boolean => sequence.startsWith(STATE_PREFIX);
