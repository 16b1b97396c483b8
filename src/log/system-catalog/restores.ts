import { rootOf } from '../lineage.js';
import type { CatalogWriter, Sequences } from './sequences.js';

/** Outside the state hash: memoir 0.8 has stored the hashes of the same entries without these records. */
export const RESTORE_PREFIX = 'memoir.dependency.restored.';

/**
 * The first batch that has stored a delivery for a paused effect. A further restore during the pause does not move it.
 *
 * @param lineage the `effectLineage` of the log in which the effect last ran, so that a new environment does move it
 */
export function firstAfterRestore(sequences: Sequences, lineage: string): number | undefined {
  return sequences.get(RESTORE_PREFIX + rootOf(lineage));
}

export function recordFirstAfterRestore(tx: CatalogWriter, lineage: string): void {
  tx.recordSequence(RESTORE_PREFIX + rootOf(lineage), tx.offset);
}
