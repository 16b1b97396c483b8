import { lacksBackfill, wasSearched } from '../../log/system-catalog/projection-dependencies.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** A reason why a new fold cannot, or must not, stand in for the stored rows of a projection. */
export interface Obstacle {
  readonly kind: 'noFirstBatches' | 'keepRows' | 'noBackfill' | 'searched';
  /** The reason as a clause of a message. */
  readonly cause: string;
}

// The two ways past the lack of the first batches.
export const FROM_RETAINED = "To build it from the oldest retained snapshot, give it `from: 'retained'`";
export const KEEP_ROWS = 'If the change is meant only for new batches, give the projection `keepRows: true`';

interface Options {
  /** False if the log lacks its first batches. Default: true, for a caller that sees to its input itself. */
  readonly hasWholeLog?: boolean;
  /** The obstacles in spite of which the caller folds. Default: none. */
  readonly tolerated?: readonly Obstacle['kind'][];
}

/** What prevents folding a projection again, in a state with these sequences. */
export function obstaclesOf(
  { name, from, keepRows }: ProjectionDefinition,
  sequences: Sequences,
  { hasWholeLog = true, tolerated = [] }: Options = {},
): readonly Obstacle[] {
  const all: Obstacle[] = [];
  if (from === 'log' && !hasWholeLog)
    all.push({ kind: 'noFirstBatches', cause: `${name} needs the first batches, which the log no longer has` });
  if (keepRows) all.push({ kind: 'keepRows', cause: `${name} has \`keepRows: true\`` });
  if (lacksBackfill(sequences, name))
    all.push({ kind: 'noBackfill', cause: `\`skipBackfill\` has skipped the build of ${name}` });
  if (wasSearched(sequences, name))
    all.push({ kind: 'searched', cause: `an erasure has searched the rows of ${name} for erased texts` });
  return all.filter(({ kind }) => !tolerated.includes(kind));
}

/** True if `migrate` has a step for a table of the projection, whose effect a new fold would undo. */
export function isMigrated({ tables }: ProjectionDefinition, { migrate }: { readonly migrate: unknown }): boolean {
  return [...tables.keys()].some((table) => Object.hasOwn(migrate ?? {}, table));
}
