import { isSameLog } from '../lineage.js';
import { entriesUnder, type BatchSequences, type Sequences } from './sequences.js';

const PREFIX = 'memoir.setting.recovered.';

/** Records the offset at which a recovery of the cluster, or a bare machine that loads a backup, ends a lineage. */
export function recoverySequences(lineage: string, offset: number): BatchSequences {
  return { [PREFIX + lineage]: offset };
}

/** The last offset that an earlier lineage shares with the current one; undefined unless a recovery has ended it. */
export function endOfLineage(earlier: string, current: string, sequences: Sequences): number | undefined {
  // Check that it is the same log: a restored backup inherits these sequences, but not the history.
  return isSameLog(earlier, current) ? sequences.get(PREFIX + earlier) : undefined;
}

/** The lineages that recoveries and loaded backups have ended, in this log or in one that it was restored from. */
export function recoveredLineages(sequences: Sequences): readonly string[] {
  return entriesUnder(sequences, PREFIX).map(([lineage]) => lineage);
}

/** The offsets at which recoveries have ended earlier lineages of a log. */
export function recoveryEnds(current: string, sequences: Sequences): readonly number[] {
  return entriesUnder(sequences, PREFIX).flatMap(([earlier, end]) => (isSameLog(earlier, current) ? end : []));
}
