import type { RowGuards } from '../../codecs/values/row-guards.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { ReadSet } from './read-set.js';

/** The state that a table reader reads: that of a view or of a transaction. */
export interface ReadContext {
  /** The version of the outcome rules of a transaction. A view reads under the current rules. */
  readonly rulesVersion?: number;
  /** The rules of the store, if a program gets the rows. Their `mode` decides whether it gets copies of Dates. */
  readonly guards?: RowGuards | undefined;
  /** The version for reads that finish immediately. Infinity is the newest state, with the transaction's own writes. */
  readonly version: number;
  /** The offset and the log that page tokens refer to. */
  readonly offset: number;
  readonly lineage: string;
  /** A version for reads that continue later. Writes from now on are not visible to it. */
  snapshotVersion(): number;
  /** Throws if the view is closed or the transaction has ended. */
  assertOpen(): void;
  /** Records what is read, for live queries. */
  readonly readSet: ReadSet | undefined;
  /** The most consecutive rows that a filter may reject; Infinity if the store is not strict. */
  readonly filterRows: number;
  /** While a fold runs: collects the indexes that it reads. */
  readonly indexesRead?: Set<IndexDefinition> | undefined;
}
