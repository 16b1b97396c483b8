import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { ErasureLog } from '../../corrections/erasure/storage/erasure-log.js';
import type { FullParts } from '../full-parts.js';
import type { DurableWriter, LogQueue } from './durable-writer.js';
import type { FullWriter } from './full-writer.js';

/** Commits to a log outside the process, which has the batch when `transact` returns. */
export class SyncWriter implements FullWriter {
  readonly #parts: FullParts;
  readonly #queue: LogQueue;
  /** Performs the asynchronous operations, such as snapshots and restores. */
  readonly #writer: DurableWriter;
  readonly claim: DurableWriter['claim'];
  readonly commit: FullWriter['commit'];
  readonly readOlder: FullWriter['readOlder'];
  readonly restore: FullWriter['restore'];
  readonly saveSnapshot: DurableWriter['saveSnapshot'];
  readonly close: DurableWriter['close'];

  constructor(parts: FullParts, queue: LogQueue, writer: DurableWriter) {
    this.#parts = parts;
    this.#queue = queue;
    this.#writer = writer;
    this.claim = writer.claim;
    this.commit = writer.commit.bind(writer);
    this.readOlder = writer.readOlder.bind(writer);
    this.restore = writer.restore.bind(writer);
    this.saveSnapshot = writer.saveSnapshot.bind(writer);
    this.close = writer.close.bind(writer);
  }

  get erasureLog(): ErasureLog | undefined {
    return this.#writer.erasureLog;
  }

  checkWritable(): void {
    this.#writer.checkWritable();
  }

  transact(body: AnyBody, options: AnyTransactOptions): unknown {
    const { transactions, writes } = this.#parts;
    // Do not time a nested call, which fails anyway.
    const start = transactions.isRunning ? undefined : platform.elapsed();
    try {
      this.checkWritable();
      if (this.#queue.isBusy) throw busyError();
      // Free the history that a running snapshot pins, since it cannot finish until the program yields.
      if (this.#parts.retention.isFull) this.#writer.postponeSnapshot();
      const result = this.#writer.acknowledge(transactions.run(body, options), options.id as string | undefined);
      if (start !== undefined) writes.durations.record(platform.elapsed() - start);
      return result;
    } catch (error) {
      writes.countError(error);
      throw error;
    }
  }

  /** Delegates to the asynchronous writer, since asynchronous transactions can wait for the log. */
  transactOnce(body: AnyBody, options: AnyTransactOptions): Promise<unknown> {
    return this.#writer.transactOnce(body, options);
  }
}

function busyError(): MemoirError {
  const message = 'the log is being replaced by `restore` or `erase`, so nothing was committed: await that call first';
  return new MemoirError('Aborted', message);
}
