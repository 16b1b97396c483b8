import { TIMEOUT_MS } from '../../commands/own-calls.js';
import { MemoirError } from '../../platform/errors.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';
import type { HeadConfirmation } from '../../txn/commit/log-sharing.js';
import { HeadConfirmer } from '../sharing/head-confirmer.js';
import { DurableWriter, type DurableWriterParts, type StaleReadCheck } from '../writers/durable-writer.js';
import type { FullWriter } from '../writers/full-writer.js';
import type { SwappableLog } from './swappable-log.js';

export interface NodeWriterParts extends DurableWriterParts {
  readonly queue: CommitQueue;
  readonly durableLog: SwappableLog;
  /** Why the node takes no writes now; undefined if it does. */
  readonly refusal: () => MemoirError | undefined;
  readonly whenWritable: () => Promise<unknown>;
  readonly canSaveSnapshot: () => boolean;
  /** Resolves when the node has every batch that the cluster had committed before the call. */
  readonly sync: () => Promise<void>;
}

/**
 * Commits the transactions of a node while it leads. A leader may have been replaced without knowing it, so an outcome
 * without a batch waits until a later append or a read has confirmed the leadership.
 */
export class NodeWriter extends DurableWriter {
  /** Counts batches towards the next snapshot. */
  readonly count: (batches: number, bytes: number) => void;
  readonly #parts: NodeWriterParts;
  readonly #confirmer: HeadConfirmer;

  constructor(given: NodeWriterParts) {
    super(given);
    const { queue, sync } = given;
    this.#parts = given;
    this.#confirmer = new HeadConfirmer({ queue, sync, timeoutMs: TIMEOUT_MS });
    this.count = queue.onAppended;
    queue.onAppending = () => this.#confirmer.onAppendBegun();
    queue.onAppended = (batches, bytes) => {
      this.#confirmer.onAppendSucceeded();
      this.count(batches, bytes);
    };
  }

  /** Commits for a leader that does not accept transactions yet. */
  get whilePreparing(): Required<Pick<FullWriter, 'transact' | 'commit' | 'readOlder' | 'saveSnapshot'>> {
    return {
      transact: (body, options) => this.transactAccepted(body, options),
      commit: (append) => super.commit(append),
      readOlder: this.readOlder,
      saveSnapshot: () => super.saveSnapshot(),
    };
  }

  override checkWritable(): void {
    super.checkWritable();
    // A nested call fails anyway.
    const refusal = this.#parts.parts.transactions.isRunning ? undefined : this.#parts.refusal();
    if (refusal !== undefined) throw refusal;
  }

  whenWritable(): Promise<unknown> {
    return this.#parts.whenWritable();
  }

  beginCall(): HeadConfirmation {
    return this.#confirmer.beginCall();
  }

  protected override staleReadCheck(): StaleReadCheck {
    const confirmation = this.beginCall();
    const request = (): HeadConfirmation => {
      void confirmation.request();
      return confirmation;
    };
    return { request, keepsError: false };
  }

  override async commit<A>(append: () => A): Promise<A> {
    const refusal = this.#parts.refusal();
    if (refusal !== undefined) throw refusal;
    return super.commit(append);
  }

  override async saveSnapshot(): Promise<number> {
    if (this.#parts.canSaveSnapshot()) return await super.saveSnapshot();
    const message = 'this node saves no snapshot until it has caught up, and a leader has recorded its release';
    throw new MemoirError('LogRefused', message, { reason: 'ReleaseInactive' });
  }

  override restore(): Promise<void> {
    return this.#parts.durableLog.begin();
  }

  /** An append goes to the cluster. The folder gets its batches later, and ends the segment at the right one. */
  protected override get isAppending(): boolean {
    return false;
  }

  protected override flush(): Promise<void> {
    return this.#parts.durableLog.flush();
  }
}
