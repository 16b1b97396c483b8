import type { RowKeeper } from '../../projections/checks/row-keeper.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { FullParts } from '../full-parts.js';
import { keeperOf } from '../rebuilds/keeper.js';
import type { ProjectionOwners } from '../rebuilds/projection-owners.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

interface SharedKeeperParts {
  readonly log: BlockLog;
  readonly shared: SharedWriter;
  readonly election: WriterElection;
  /** Set if the log has many writers. */
  readonly owners: ProjectionOwners | undefined;
}

const NOT_WRITER = 'another process writes to the log. This one rebuilds them when it becomes the writer';
const NOT_OWNER = 'another release has rebuilt them. This process rebuilds them when that release has stopped';

/** Repairs in a process that may write, unless another release owns the projection: both would repair in turns. */
export function sharedKeeper(parts: FullParts, { log, shared, election, owners }: SharedKeeperParts): RowKeeper {
  const mayWrite = (): boolean => log.mayWrite;
  const keeper = () => keeperOf(parts, election.current.role === 'writer' ? shared : shared.whilePreparing);
  return {
    async repair(definition) {
      if (!mayWrite()) return NOT_WRITER;
      if (owners?.isForeign(definition.name) === true) return NOT_OWNER;
      try {
        return await keeper().repair(definition);
      } catch (error) {
        if (mayWrite()) throw error;
        return NOT_WRITER;
      }
    },
    record: async (write) => mayWrite() && (await keeper().record(write)),
  };
}
