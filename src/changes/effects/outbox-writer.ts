import { MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { AnyChange } from '../../log/batch.js';
import type { EffectParts } from './effects-feature.js';
import { applyOutboxChange, type OutboxChange } from './outbox-change.js';

/** Where the changes of an outbox go. */
export interface OutboxLog {
  /**
   * Resolves when the change is in the log.
   *
   * @param change called as late as possible, since an erasure can change its texts
   */
  commit(effect: string, change: () => OutboxChange): Promise<void>;
  /** True for an error of `commit` that is part of normal operation. */
  readonly isExpected?: (error: unknown) => boolean;
  /** True if no outcome can be recorded until the store is reopened, so that any delivery would be repeated. */
  readonly hasFailed?: boolean;
}

type Needed = Pick<EffectParts, 'transactions' | 'outbox' | 'committer' | 'logKind'>;

/** Commits changes of the outbox, which transactions of users cannot write. */
export class OutboxWriter implements OutboxLog {
  readonly #parts: Needed;
  readonly #writer: Pick<StoreWriter, 'commit'>;

  constructor(parts: Needed, writer: Pick<StoreWriter, 'commit'>) {
    this.#parts = parts;
    this.#writer = writer;
  }

  get hasFailed(): boolean {
    return this.#parts.committer.hasFailed === true;
  }

  /** A node refuses writes while its leader changes. */
  readonly isExpected = (error: unknown): boolean =>
    this.#parts.logKind.node !== undefined && error instanceof MemoirError && error.code === 'LogRefused';

  async commit(effect: string, change: () => OutboxChange): Promise<void> {
    await this.write(effect, (tx) => applyOutboxChange(tx, this.#parts.outbox!.outbox, effect, change()));
  }

  /**
   * Commits any write of the outbox. If `work` throws, nothing is written.
   *
   * @param effect recorded in the `meta` of the batch
   */
  async write(effect: string, work: (tx: OpenTransaction) => void): Promise<void> {
    const { transactions } = this.#parts;
    const changes = (tx: OpenTransaction): readonly AnyChange[] => {
      // Run the projections' hook, because the first batch of a log must record their versions.
      if (tx.offset === 1) transactions.hooks.derive?.(tx, []);
      work(tx);
      return tx.engine.changes(changeOf);
    };
    await this.#writer.commit(() => transactions.append(changes, { effect }));
  }
}
