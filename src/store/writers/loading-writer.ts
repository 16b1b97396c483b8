import { oldDataOf } from '../../history/old-data.js';
import type { VerifiedSnapshot } from '../../snapshots/verified-snapshot.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { FullParts } from '../full-parts.js';
import type { RestoreOptions } from '../types/options.js';
import { CallOrder } from './call-order.js';
import { DurableWriter, type DurableWriterParts } from './durable-writer.js';

/**
 * Commits to an exclusive log that cannot be read synchronously, such as a program's own `ByteLog`. A transaction that
 * misses old events or batches runs again when they are loaded, and later calls wait for it.
 */
export class LoadingWriter extends DurableWriter {
  readonly order = new CallOrder();
  readonly #parts: FullParts;

  constructor(given: DurableWriterParts) {
    super(given);
    this.#parts = given.parts;
  }

  get mayBeBehind(): boolean {
    return this.order.hasQueuedCalls;
  }

  override transact(body: AnyBody, options: AnyTransactOptions): Promise<unknown> {
    if (!this.#parts.streams.isOpen) return this.#inOrder(() => super.transact(body, options));
    return this.#inOrder(() => this.transactAccepted(body, options), options);
  }

  override commit<A>(append: () => A): Promise<A> {
    return this.order.hasQueuedCalls ? this.#inOrder(() => super.commit(append)) : super.commit(append);
  }

  override restore(snapshot: Uint8Array | VerifiedSnapshot, options: RestoreOptions): Promise<void> {
    return this.#inOrder(() => super.restore(snapshot, options));
  }

  override close(): Promise<void> {
    return this.#inOrder(() => super.close());
  }

  #inOrder<A>(attempt: () => Promise<A>, options?: AnyTransactOptions): Promise<A> {
    return this.order.run(oldDataOf(this.#parts, options), attempt, this.#parts.transactions.isRunning);
  }
}
