import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import type { VerifiedSnapshot } from '../../snapshots/verified-snapshot.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { FullParts } from '../full-parts.js';
import { SnapshotRestore } from '../restore.js';
import type { RestoreOptions } from '../types/options.js';
import { ClockCheck } from '../../core/clock-check.js';
import { memoryErasureLog, type ErasureLog } from '../../corrections/erasure/storage/erasure-log.js';
import type { FullWriter } from './full-writer.js';
import type { BatchSequence } from '../../log/history/batch-sequence.js';

/**
 * The sampling interval for timing transactions: two clock reads cost a tenth of a small transaction. It is prime, so
 * that a program that cycles through a few transactions gets each of them measured.
 */
const SAMPLED = 127;

/** Commits to a log in memory: a transaction is over when `transact` returns. */
export class MemoryWriter implements FullWriter {
  readonly #parts: FullParts;
  /** Serializes restores and erasures. */
  readonly #restores = new SerialQueue();
  readonly erasureLog: ErasureLog;
  #untilSample = 1;

  constructor(parts: FullParts) {
    this.#parts = parts;
    this.erasureLog = memoryErasureLog(parts, (work) => this.#restores.run(work));
    parts.feed.add(new ClockCheck(parts));
  }

  checkWritable(): void {
    this.#parts.streams.checkOpen();
  }

  transact(body: AnyBody, options: AnyTransactOptions): unknown {
    try {
      // Do not time a nested call, which fails anyway.
      if (--this.#untilSample > 0 || this.#parts.transactions.isRunning) return this.transactOnce(body, options);
      this.#untilSample = SAMPLED;
      const start = platform.elapsed();
      const result = this.transactOnce(body, options);
      this.#parts.writes.durations.record(platform.elapsed() - start);
      return result;
    } catch (error) {
      this.#parts.writes.countError(error);
      throw error;
    }
  }

  transactOnce(body: AnyBody, options: AnyTransactOptions): unknown {
    this.#parts.streams.checkOpen();
    return this.#parts.transactions.run(body, options);
  }

  commit<A>(append: () => A): A {
    return append();
  }

  readOlder(_last: number): BatchSequence | undefined {
    return undefined;
  }

  async restore(given: Uint8Array | VerifiedSnapshot, options: RestoreOptions): Promise<void> {
    return this.#restores.run(async () => {
      const restoring = await SnapshotRestore.prepare(this.#parts, given, options, true);
      await restoring.whenLoaded((loaded) => restoring.replace(loaded, restoring.lineage));
    });
  }

  close(): void {
    this.#parts.streams.close();
    this.#parts.log.close();
  }
}
