import type { AnyBody, AnyTransactOptions } from '../txn/transaction-runner.js';
import type { BatchSequence } from '../log/batch-sequence.js';

/** How a store commits: in memory at once, or to a log outside the process. */
export interface StoreWriter {
  /** True if `transact` returns a promise. */
  readonly isAsync?: boolean;
  /** True while there are calls of `transact` whose bodies may have yet to run. */
  readonly hasQueuedCalls?: boolean;
  /** @throws `StoreClosed`; `LogRefused` if the log has failed; `PendingFull` */
  checkWritable(): void;
  /** Runs a transaction. Returns a promise if the log is outside the process. */
  transact(body: AnyBody, options: AnyTransactOptions): unknown;
  /**
   * Like `transact`, but is neither measured nor repeated: rejects with `LogMoved` if another process was first. Only
   * logs that processes share do that.
   */
  transactOnce(body: AnyBody, options: AnyTransactOptions): unknown;
  /** @throws `OptionInvalid` if a number of a sequence is certain only once its batch is in the log */
  checkSequences?(): void;
  /**
   * Commits what the store itself appends, for example to replace the tables of a rebuilt projection.
   *
   * @param append runs again if another process that shares the log was first
   * @returns its result
   */
  commit<A>(append: () => A): A | Promise<A>;
  /** Only for the leader of a cluster: runs a transaction inside the `append` of `commit`. */
  transactInCommit?: StoreWriter['transact'];
  /** Only on a log that processes share: as `commit`, when no other batch of this process is pending. */
  commitAlone?<A>(append: () => A): Promise<A>;
  /** Reads the batches from the first one to `last` where the log outside the process still has them all. */
  readOlder(last: number): BatchSequence | undefined;
  close(): void | Promise<void>;
}
