import { SETTING_PREFIX } from '../../log/format/snapshot-layout.js';
import { isSameLog } from '../../log/lineage.js';

/** The sequence with the offset at which a recovery of the cluster has ended a lineage. */
export function recoverySequence(lineage: string): string {
  return `${SETTING_PREFIX}recovered.${lineage}`;
}

/** The last offset that an earlier lineage shares with the current one; undefined unless a recovery has ended it. */
export function endOfLineage(earlier: string, current: string, sequences: ReadonlyMap<string, number>) {
  // A restored backup has the sequences, but not the history.
  return isSameLog(earlier, current) ? sequences.get(recoverySequence(earlier)) : undefined;
}
