import type { RowKeeper } from '../../projections/checks/row-keeper.js';
import { ProjectionRebuilder, type RebuildWriter } from '../../projections/projection-rebuilder.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { FullParts } from '../full-parts.js';

/** For a process that may write. It repairs a projection by a rebuild, while its asynchronous writes wait. */
export function keeperOf(parts: FullParts, writer: RebuildWriter): Required<Pick<RowKeeper, 'repair' | 'record'>> {
  const { rebuilds, transactions } = parts;
  return {
    async repair(definition) {
      const rebuilder = new ProjectionRebuilder(parts, writer);
      await rebuilds.held.during(definition.name, () => rebuilder.repairDifference(definition));
      return undefined;
    },
    async record(write) {
      const work = (tx: OpenTransaction): readonly [] => {
        write(tx);
        return [];
      };
      await writer.commit(() => transactions.append(work, { verified: true }));
    },
  };
}
