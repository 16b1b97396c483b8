import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Outcome } from '../../store/store-types.js';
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

export interface UndoMethod<S extends Tables, E extends Events, IsAsync extends boolean> {
  /**
   * Undoes a batch with a new one, which gives its rows the values that they had before. To redo it, undo that batch.
   * Rows of projections are folded again. Sequences keep their numbers, and the id of the batch stays used.
   *
   * @param batch the offset of the batch
   * @param options `meta`, `id` and `expect` as for `transact`, and `compensate`; see {@link UndoOptions}
   * @returns the new batch, whose `meta.undoes` is the offset of the undone one; a promise of it as for `transact`
   * @throws `Conflict` with the `rows` that have changed since; `UniqueViolation` if a key has been taken since;
   *   `OffsetCompacted`, `OffsetInFuture`; `OptionInvalid` if the batch has events and `compensate` is missing; and the
   *   errors of `transact`
   */
  undo<A = undefined>(batch: number | Position, options?: UndoOptions<S, E, A>): Outcome<IsAsync, Undone<S, E, A>>;
}
