import type { StoreWriter } from '../../../core/store-writer.js';
import { mergeFork } from '../../../features/merge/merge-fork.js';
import { undo } from '../../../features/undo/undo.js';
import type { AnyBatch, Meta } from '../../../log/batch.js';
import { batchForCaller } from '../../../log/batches/defensive-copies.js';
import type { MemoirError } from '../../../platform/errors.js';
import type { AnyBody, AnyTransactOptions } from '../../../txn/transaction-runner.js';
import { PublicTransaction } from '../../../txn/transaction.js';
import type { FullParts } from '../../full-parts.js';
import { STORE_PARTS } from '../../store-reader.js';
import { ClusterRebuilds } from './cluster-rebuilds.js';
import type { Proposer, RunExclusive } from './run-exclusive.js';
import { captureWrites, decodeWriteSet, encodeWriteSet, repeatWrites, type WriteSet } from './write-set.js';
import { runSteps, runStepsNow } from '../../../platform/async/steps.js';
import { platform } from '../../../platform/platform.js';
import { SYNC } from '../../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';

/**
 * Computes write sets on the leader of a cluster, and applies them on all nodes at the same offset. See
 * docs/design/clusters.md#write-sets.
 */
export class WriteSets {
  readonly rebuilds: ClusterRebuilds;
  readonly #parts: FullParts;
  readonly #setTime: (at: number) => void;
  #decodedAhead: WriteSet | undefined;

  /** @param store the store of a node's machine @param setTime sets its clock */
  constructor(store: object, setTime: (at: number) => void) {
    this.#parts = (store as { [STORE_PARTS](): { parts: FullParts } })[STORE_PARTS]().parts;
    this.#setTime = setTime;
    this.rebuilds = new ClusterRebuilds(this.#parts);
  }

  undo(runExclusive: RunExclusive, target: Parameters<typeof undo>[2], options: object): unknown {
    return undo(this.#parts, this.#writer(runExclusive), target, options);
  }

  merge(runExclusive: RunExclusive, fork: Parameters<typeof mergeFork>[2], options: object): unknown {
    return mergeFork(this.#parts, this.#writer(runExclusive), fork, options);
  }

  /** Returns undefined if the write set was computed for another state. */
  decode(bytes: Uint8Array): WriteSet | undefined {
    return this.#decodedAhead ?? runStepsNow(decodeWriteSet(this.#parts, bytes, SYNC));
  }

  /** Decodes a write set in time slices, so that the `decode` within `apply` has nothing left to do. */
  async decodeAhead(bytes: Uint8Array, apply: () => void): Promise<void> {
    this.#decodedAhead = await runSteps(decodeWriteSet(this.#parts, bytes, new TimeSlice(platform)));
    try {
      apply();
    } finally {
      this.#decodedAhead = undefined;
    }
  }

  /** The body of the transaction by which each node applies an undo or a merge. */
  write(tx: object, writeSet: WriteSet): void {
    repeatWrites(PublicTransaction.openOf(tx as PublicTransaction), writeSet);
  }

  /** A writer for one call. It proposes each transaction instead of committing it. */
  #writer(runExclusive: RunExclusive): StoreWriter {
    let current: Proposer;
    const commit = <A>(append: () => A): Promise<A> =>
      runExclusive(async (proposer) => {
        current = proposer;
        return await append();
      });
    const transactInCommit: StoreWriter['transact'] = (body, options) => this.#propose(current, body, options);
    const transact: StoreWriter['transact'] = (body, options) => commit(() => transactInCommit(body, options));
    return {
      isAsync: true,
      checkWritable: () => this.#parts.streams.checkOpen(),
      commit,
      transact,
      transactOnce: transact,
      transactInCommit,
      readOlder: () => undefined,
      close: () => undefined,
    };
  }

  async #propose(proposer: Proposer, body: AnyBody, { meta, expect }: AnyTransactOptions): Promise<unknown> {
    const { transactions, feed, settings } = this.#parts;
    const labels = transactions.prepare({ meta, expect });
    const { writeSet, result } = this.#dryRun(body, proposer.at, { ...labels.meta, ...proposer.meta });
    let applied: AnyBatch | undefined;
    // Capture the batch from the feed: with a small `keep`, it may be evicted before the proposal resolves.
    const stopListening = feed.add({ deliver: (batch) => void (applied ??= batch) });
    try {
      await proposer.propose(await encodeWriteSet(this.#parts, writeSet));
      return { ...batchForCaller(applied!, settings.development), result };
    } finally {
      stopListening();
    }
  }

  /** Runs a transaction with its folds and checks, and rolls it back. Throws what a commit would throw. */
  #dryRun(body: AnyBody, at: number, meta: Meta): { writeSet: WriteSet; result: unknown } {
    let writeSet: WriteSet | undefined;
    const capture: AnyBody = (facade) => {
      const tx = PublicTransaction.openOf(facade);
      const { savepoint } = tx.engine;
      try {
        const result = body(facade);
        writeSet = captureWrites(tx, savepoint);
        return result;
      } finally {
        // Clear the violations, or the dry run would report errors that the body caught, and swallow one it throws.
        tx.violations.length = 0;
      }
    };
    const { transactions, log } = this.#parts;
    this.#setTime(at);
    try {
      const { result, violations } = transactions.dryRun(capture, { meta }) as DryRunResult;
      if (violations[0] !== undefined) throw violations[0];
      return { writeSet: writeSet!, result };
    } finally {
      this.#setTime(log.lastAt);
    }
  }
}

interface DryRunResult {
  readonly result: unknown;
  readonly violations: readonly MemoirError[];
}
