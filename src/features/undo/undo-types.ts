import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch } from '../../log/batch.js';
import type { Appended, Repeated, TransactOptions, Transaction } from '../../txn/transaction-types.js';

/** Options of `undo`. */
export interface UndoOptions<S extends Tables, E extends Events = NoEvents, A = undefined> extends Pick<
  TransactOptions<S>,
  'meta' | 'id' | 'expect'
> {
  /**
   * Runs in the same transaction, after the rows have been restored, for example to emit events that say what was
   * undone. Required if the batch has events, since those cannot be taken back.
   */
  readonly compensate?: (tx: Transaction<S, E>, batch: Batch<S, E>) => A extends PromiseLike<unknown> ? never : A;
}

/** The batch that undid another one: `meta.undoes` is the offset of that one, `result` what `compensate` returned. */
export type Undone<S extends Tables, E extends Events = NoEvents, A = undefined> = Appended<S, A, E> | Repeated<S, E>;
