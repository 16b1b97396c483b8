import type { Repairer } from '../../features/scrub/repairer.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { FullParts } from '../full-parts.js';
import type { ProjectionOwners } from '../rebuilds/projection-owners.js';
import { rebuildingWith } from '../rebuilds/repairs.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

export interface SharedRepairerParts {
  readonly log: BlockLog;
  readonly shared: SharedWriter;
  readonly election: WriterElection;
  /** Set if the log has many writers. */
  readonly owners: ProjectionOwners | undefined;
}

const NOT_WRITER = 'another process writes to the log. This one rebuilds them when it becomes the writer';
const NOT_OWNER = 'another release has rebuilt them. This process rebuilds them when that release has stopped';

/** Repairs in a process that may write, unless another release owns the projection: both would repair in turns. */
export function sharedRepairer(parts: FullParts, { log, shared, election, owners }: SharedRepairerParts): Repairer {
  const mayWrite = (): boolean => log.mayWrite;
  return async (definition) => {
    if (!mayWrite()) return NOT_WRITER;
    if (owners?.isForeign(definition.name) === true) return NOT_OWNER;
    try {
      return await rebuildingWith(
        parts,
        election.current.role === 'writer' ? shared : shared.whilePreparing,
      )(definition);
    } catch (error) {
      if (mayWrite()) throw error;
      return NOT_WRITER;
    }
  };
}
