import { MemoirError } from '../../platform/errors.js';
import type { AnyEvent } from '../../log/batch.js';
import { INSPECT } from '../../engine/views/summary.js';
import { tablesSummary, type UntypedTableReader } from '../../engine/views/table-reader.js';
import { STALE_READS, type StaleReads } from '../../txn/reads/read-stale.js';
import type { TransactionStream } from '../events/stream-state/transaction-stream.js';
import { TIMER_STATEMENTS, type HasTimerStatements, type TimerStatements } from '../timers/timer-statements.js';
import { protectTable } from '../../engine/views/protected-table.js';

/** What the body of `transactAsync` can use of its transaction. */
export interface AsyncTransactionMembers extends StaleReads {
  /** The offset of the state that it reads. */
  readonly offset: number;
  assertOpen(): void;
  /** @param isDerived true for the table of a projection, which can only be read */
  table(name: string, isDerived: boolean): UntypedTableReader;
  nextId(name: string, options?: unknown): number;
  random(): number;
  emit(type: unknown, data: unknown, options?: { readonly stream?: unknown }): AnyEvent;
  stream(name: unknown): TransactionStream;
  timers(): TimerStatements;
}

/**
 * The `tx` that the body of `transactAsync` gets. It is not a `PublicTransaction`, because V8 optimises that class's
 * table getters best if they only ever see one class of transaction.
 */
export class AsyncFacade implements HasTimerStatements {
  readonly #tx: AsyncTransactionMembers;

  constructor(tx: AsyncTransactionMembers) {
    this.#tx = tx;
  }

  [INSPECT](): object {
    return tablesSummary('Transaction', this, () => this.#tx);
  }

  get [STALE_READS](): StaleReads {
    return this.#tx;
  }

  get at(): never {
    throw new MemoirError(
      'AsyncBody',
      'the body of transactAsync has no tx.at: the time of the batch is that of its commit. Use `transact`, or a clock',
    );
  }

  nextId(name: string, options?: unknown): number {
    return this.#tx.nextId(name, options);
  }

  random(): number {
    return this.#tx.random();
  }

  emit(type: unknown, data: unknown, options?: { readonly stream?: unknown }): AnyEvent {
    return this.#tx.emit(type, data, options);
  }

  stream(name: unknown): TransactionStream {
    return this.#tx.stream(name);
  }

  get [TIMER_STATEMENTS](): TimerStatements {
    return this.#tx.timers();
  }

  /**
   * Makes a subclass with these tables.
   *
   * @param names tables that can be written
   * @param derived tables of projections, which can only be read
   */
  static withTables(names: readonly string[], derived: readonly string[]): typeof AsyncFacade {
    class StoreTransaction extends AsyncFacade {}
    const define = (name: string, isDerived: boolean): unknown =>
      Object.defineProperty(StoreTransaction.prototype, name, {
        get(this: AsyncFacade): UntypedTableReader {
          return protectTable(this.#tx.table(name, isDerived));
        },
        enumerable: true,
        configurable: true,
      });
    for (const name of names) define(name, false);
    for (const name of derived) define(name, true);
    return StoreTransaction;
  }
}
