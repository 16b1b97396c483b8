import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { EffectParts } from './effects-feature.js';

/** Commits changes of the outbox, which transactions of users cannot write. */
export class OutboxWriter {
  readonly #parts: Pick<EffectParts, 'transactions'>;
  readonly #writer: Pick<StoreWriter, 'commit'>;

  constructor(parts: Pick<EffectParts, 'transactions'>, writer: Pick<StoreWriter, 'commit'>) {
    this.#parts = parts;
    this.#writer = writer;
  }

  /**
   * Resolves when the changes are in the log. If `change` throws, nothing is written.
   *
   * @param effect recorded in the `meta` of the batch
   */
  async commit(effect: string, change: (tx: OpenTransaction) => void): Promise<void> {
    await this.#writer.commit(() =>
      this.#parts.transactions.append(
        (tx) => {
          // The first batch of a log records the versions of its projections.
          if (tx.offset === 1) this.#parts.transactions.hooks.derive?.(tx, []);
          change(tx);
          return tx.engine.changes(changeOf);
        },
        { effect },
      ),
    );
  }
}
