import { environmentChangedAt } from './environment.js';
import { entriesUnder, type CatalogWriter, type Sequences } from './sequences.js';

/** Followed by the name of a mirror. The value is the offset since which it keeps events, or 0. */
export const MIRROR_PREFIX = 'memoir.dependency.mirror.';

/** The names of the mirrors that keep events beyond the log. */
export function keepingMirrorsIn(sequences: Sequences): readonly string[] {
  return entriesUnder(sequences, MIRROR_PREFIX).flatMap(([name, since]) => (isCurrent(sequences, since) ? name : []));
}

export function recordMirror(tx: CatalogWriter, name: string, keepsEvents: boolean): void {
  const since = tx.storedSequences.get(MIRROR_PREFIX + name) ?? 0;
  if (isCurrent(tx.storedSequences, since) !== keepsEvents)
    tx.recordSequence(MIRROR_PREFIX + name, keepsEvents ? tx.offset : 0);
}

/** A copy of the log with another environment does not have the original's mirrors. */
function isCurrent(sequences: Sequences, since: number): boolean {
  return since > 0 && since >= (environmentChangedAt(sequences) ?? 0);
}
