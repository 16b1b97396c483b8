import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Outcome } from '../../core/store-types.js';
import type { Appended, Repeated, TransactOptions, Transaction, Unchanged } from '../../txn/transaction-types.js';
import type { MergePreview, ResolveConflict } from '../merge/merge-types.js';

/**
 * The batches of one user that `undo` takes back together. Both ends are included.
 *
 * `readAt(store, date, (db) => db.offset)` finds the offset of a time.
 */
export interface UndoRange {
  readonly from: number | Position;
  /** Default: the newest batch. */
  readonly to?: number | Position | undefined;
  /** The `meta.actor` of the batches. A number and its text are the same actor. */
  readonly actor: string | number;
}

/** What `undo` needs of the result of a transaction, which has `changes`, or of a command. A batch fits, too. */
export type UndoableResult = {
  readonly offset: number;
  readonly appended?: false | undefined;
  readonly hasLaterOffset?: true | undefined;
  /** An object with a lineage is a `Position`. */
  readonly lineage?: undefined;
} & ({ readonly changes: readonly unknown[] } | { readonly value: unknown });

export type UndoTarget = UndoableResult | number | Position | UndoRange;

/** Options of `undo`. */
export interface UndoOptions<S extends Tables, E extends Events = NoEvents, A = undefined> extends Pick<
  TransactOptions<S>,
  'meta' | 'id' | 'expect'
> {
  /**
   * Runs in the undo's transaction, after the rows have been restored, for example to emit compensating events.
   * Required if the batch has events, because events cannot be undone.
   */
  readonly compensate?: (tx: Transaction<S, E>, batch: Batch<S, E>) => A extends PromiseLike<unknown> ? never : A;
  /** Takes back only the fields that the batch changed, and keeps later changes of other fields. Default: false. */
  readonly merge?: boolean;
  /**
   * With `merge`, decides conflicts: `ours` is the present row, and `theirs` is the row before the batch. For a counter
   * or a balance, choosing either side is wrong: return a row with `ours + theirs - base` in that field.
   */
  readonly resolve?: ResolveConflict<S, E>;
}

/**
 * The result of `undo`: the new batch. Its `meta.undoes` is the offset of the undone batch, and its `result` is the
 * return value of `compensate`.
 */
export type Undone<S extends Tables, E extends Events = NoEvents, A = undefined> = Appended<S, A, E> | Repeated<S, E>;

export interface UndoMethod<S extends Tables, E extends Events, IsAsync extends boolean> {
  /** Shows what an undo would do, and commits nothing. */
  undo<A = undefined>(
    target: UndoTarget,
    options: UndoOptions<S, E, A> & { readonly dryRun: true },
  ): Outcome<IsAsync, MergePreview<S, E>>;
  /**
   * Undoes the batches of one user in one new batch, and keeps what others have written between and after them.
   * `compensate` is called for each batch, the newest first.
   *
   * @returns the new batch, whose `meta.undoesRange` has `from` and `to`
   * @throws `Conflict` with the open `conflicts`; `OptionInvalid` if the user has no batch in the range
   */
  undo<A = undefined>(
    range: UndoRange,
    options: UndoOptions<S, E, A> & { readonly merge: true },
  ): Outcome<IsAsync, Undone<S, E, A>>;
  /** Undoes the batch at an offset. Prefer a transaction's result: if it changed nothing, its `offset` is another's. */
  undo<A = undefined>(batch: number | Position, options?: UndoOptions<S, E, A>): Outcome<IsAsync, Undone<S, E, A>>;
  /**
   * Undoes a transaction by committing a new batch that restores the previous values of its rows. To redo, undo the new
   * batch. Projections are updated by their folds, as in any transaction. Sequences are not rolled back, and the
   * transaction id of the undone batch stays in use.
   *
   * If the transaction has changed nothing, the undo does nothing either, and its result has `appended: false`. The
   * result of `run` names its batch only by the offset, so pass none from another store, or from before a restore.
   *
   * @param result what `transact`, `transactAsync`, `run` or `undo` has returned, or a batch of this store
   * @param options `meta`, `id` and `expect` as for `transact`, and `compensate`; see {@link UndoOptions}
   * @returns the new batch, whose `meta.undoes` is the offset of the undone batch; a promise if `transact` returns one
   * @throws `Conflict` with the `rows` that have changed since, or if an upgrade wrote or has since read them;
   *   `UniqueViolation` if a key has been taken since; `OffsetCompacted`, `OffsetInFuture`; `OptionInvalid` if the
   *   batch has events and `compensate` is missing, or for a result with `hasLaterOffset`; `LineageChanged` if this
   *   log has a batch with another time or id at the result's offset; and the errors of `transact`
   */
  undo<A = undefined>(
    result: UndoableResult,
    options?: UndoOptions<S, E, A>,
  ): Outcome<IsAsync, Undone<S, E, A> | Unchanged<undefined>>;
  // The offset form is listed twice: an argument of type `any` selects the first overload, and `ReturnType` the last.
  /** Undoes the batch at an offset. */
  undo<A = undefined>(batch: number | Position, options?: UndoOptions<S, E, A>): Outcome<IsAsync, Undone<S, E, A>>;
}
