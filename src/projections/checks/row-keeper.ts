import type { OpenTransaction } from '../../txn/transaction.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** What a process does with the results of its verification. */
export interface RowKeeper {
  /** Gives a projection the rows of its code. If it must leave them, it resolves with the reason, as a clause. */
  repair(definition: ProjectionDefinition): Promise<string | undefined>;
  /** Appends an empty batch in which `write` runs, if this process may write. */
  record?(write: (tx: OpenTransaction) => void): Promise<unknown>;
  /** True if a read-only store shows rows that it has computed, in place of the stored ones. */
  hasOwnRows?(definition: ProjectionDefinition): boolean;
}
