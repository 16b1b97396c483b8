import { entriesUnder, type BatchSequences, type CatalogWriter, type Sequences } from './sequences.js';

export const MISSED_PREFIX = 'memoir.missed.';
const NONE_MISSED = 0;

/** The name of the sequence that marks an effect's missed events of one type. Callers cache it to check each batch. */
export type MissedKey = `${typeof MISSED_PREFIX}${string}`;

export function missedKey(effect: string, typeId: string): MissedKey {
  return `${MISSED_PREFIX}${JSON.stringify([effect, typeId])}`;
}

/** The offset from which deliveries are missing; Infinity if none is. */
export function firstMissed(sequences: Sequences, key: MissedKey): number {
  const offset = sequences.get(key) ?? NONE_MISSED;
  return offset === NONE_MISSED ? Infinity : offset;
}

export function setFirstMissed(tx: CatalogWriter, key: MissedKey, offset: number): void {
  tx.setSequence(key, offset === Infinity ? NONE_MISSED : offset);
}

/** Each batch with a missed event repeats the mark, so that a newer release can find it. */
export function recordMissedEvent(tx: CatalogWriter, key: MissedKey): void {
  const first = firstMissed(tx.storedSequences, key);
  tx.recordSequence(key, first === Infinity ? tx.offset : first);
}

export function hasMissedMark(sequences: BatchSequences, key: MissedKey): boolean {
  return key in sequences;
}

export function effectsWithMissedEvents(sequences: Sequences): readonly string[] {
  const open = entriesUnder(sequences, MISSED_PREFIX).filter(([, offset]) => offset !== NONE_MISSED);
  return open.map(([names]) => (JSON.parse(names) as [effect: string])[0]);
}
