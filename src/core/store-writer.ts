import type { AnyBody, AnyTransactOptions } from '../txn/transaction-runner.js';
import type { HeadConfirmation } from '../txn/commit/log-sharing.js';
import type { BatchSequence } from '../log/history/batch-sequence.js';
import type { LogClaim } from '../log/stored/claimed-plan.js';

/** How a store commits: in memory at once, or to a log outside the process. */
export interface StoreWriter {
  /** True if `transact` returns a promise. */
  readonly isAsync?: boolean;
  /** True if the next transaction may see batches that are not pending yet: of queued calls, or of other processes. */
  readonly mayBeBehind?: boolean;
  /** Only if a program on another machine can take the log over. */
  readonly claim?: LogClaim | undefined;
  /** @throws `StoreClosed`; `LogRefused` if the log has failed, or its claim has expired; `PendingFull` */
  checkWritable(): void;
  /** Only on a node: resolves when it takes writes. Rejects if it never will. */
  whenWritable?(): Promise<unknown>;
  /** Runs a transaction. Returns a promise if the log is outside the process. */
  transact(body: AnyBody, options: AnyTransactOptions): unknown;
  /**
   * Like `transact`, but without metrics or retries. On a shared log, it rejects with `LogMoved` if another process has
   * appended first.
   */
  transactOnce(body: AnyBody, options: AnyTransactOptions): unknown;
  /** Call it when a transaction that uses `transactOnce` begins. Undefined unless the log has many writers. */
  beginCall?(): HeadConfirmation | undefined;
  /** @throws `OptionInvalid` if a sequence number is final only once its batch is in the log */
  checkSequences?(): void;
  /**
   * Commits what the store itself appends, for example to replace the tables of a rebuilt projection.
   *
   * @param append runs again if another process that shares the log was first
   * @returns its result
   */
  commit<A>(append: () => A): A | Promise<A>;
  /** Only on a shared log: like `commit`, but runs when this process has no other pending batch. */
  commitExclusively?<A>(append: () => A): Promise<A>;
  /** Reads the batches from offset 1 to `last` from the durable log. Undefined unless the log has them all. */
  readOlder(last: number): BatchSequence | undefined;
  /** Only on a durable log: saves a snapshot beside it, and returns its offset. */
  saveSnapshot?(): Promise<number>;
  close(): void | Promise<void>;
}
