import type { DomainEvent, Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Change } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Abort } from '../../platform/async/abort.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Appended, Repeated, TransactOptions } from '../../txn/transaction-types.js';

/**
 * A row that a merge cannot decide by itself. `ours` is the row in the store, `theirs` is the row that is merged into
 * it, and `base` is the row from which both started. `table` and `kind` narrow their types.
 *
 * - `update`: both sides have changed the `fields` of the conflict.
 * - `insert`: both have inserted the key.
 * - `delete`: one has deleted the row, and the other has changed it.
 * - `invalid`: the merged row does not fit the schema.
 *
 * Both sides get the same numbers from `nextId`, so their new rows conflict. To avoid that, skip ahead in the fork with
 * `tx.nextId('orders', { atLeast: 1_000_000 })`.
 */
export type MergeConflict<S extends Tables, E extends Events = NoEvents> =
  | { readonly [N in keyof S & string]: ConflictIn<N, KeyOf<S[N]>, RowOf<S[N]>> }[keyof S & string]
  | ([keyof E] extends [never] ? never : ConflictIn<'memoir.timers', string, Row>);

type ConflictIn<N, K, R> = {
  readonly table: N;
  readonly key: K;
  /** For an `update`, the fields that both sides have changed. Otherwise those in which the two rows differ. */
  readonly fields: readonly string[];
} & (
  | { readonly kind: 'insert'; readonly base: undefined; readonly ours: R; readonly theirs: R }
  | { readonly kind: 'delete'; readonly base: R; readonly ours: R | undefined; readonly theirs: R | undefined }
  | {
      readonly kind: 'update' | 'invalid';
      readonly base: R;
      readonly ours: R;
      readonly theirs: R;
      /** Our row with the fields that only they have changed. If `invalid`, the row that the schema has refused. */
      readonly merged: R;
    }
);

/**
 * Decides a conflict, or returns undefined to leave it open. In an `update`, a side wins only the `fields` of the
 * conflict. It runs inside the transaction, and again if that is repeated, so it must have no side effects.
 */
export type ResolveConflict<S extends Tables, E extends Events = NoEvents> = (
  conflict: MergeConflict<S, E>,
) => 'ours' | 'theirs' | 'delete' | { readonly [N in keyof S]: RowOf<S[N]> }[keyof S] | undefined;

/** The result of `merge` or `undo` with `dryRun`. The real call succeeds if it has no `conflicts` or `violations`. */
export interface MergePreview<S extends Tables, E extends Events = NoEvents> {
  /** The changes that the batch would have, without the rows of open conflicts. */
  readonly changes: readonly Change<S>[];
  readonly events: readonly DomainEvent<E>[];
  /** The conflicts that are open. */
  readonly conflicts: readonly MergeConflict<S, E>[];
  /** The conflicts that `resolve` has decided. */
  readonly resolved: readonly MergeConflict<S, E>[];
  /** The errors with which constraints would refuse the batch. */
  readonly violations: readonly MemoirError[];
}

/**
 * Warns of a batch that may make a merge after a replay give different rows than the fixed code would have.
 *
 * These are its kinds, each with its cause and what to do:
 *
 * - `later`: a command after the replay would have written something else. Remedy: pass `catchUp`.
 * - `outcome`: a command that failed now succeeds, or the reverse. Remedy: `exclude` it in a new fork, to keep what
 *   happened, or accept it, to take the new outcome.
 * - `skipped`: an accepted command could not run again. Remedy: check that it needs no correction.
 * - `event`: a command emits more events of a type than it did. Remedy: accept it, and pass `events: true`.
 * - `projection`: a batch now lacks or changes an event that a projection of the parent folds. The log's events stay,
 *   and so do that projection's rows. Remedy: emit correcting events in the fork, and accept it.
 * - `overwrite`: a command writes a corrected field back. Remedy: `exclude` it; see `ReplayOverwrite`.
 * - `nondeterministic`: a command that differs reads the clock or draws random values. Remedy: use `at`, `idFor` and
 *   `tx.random`.
 * - `id`: the parent and the fork allocated the same number from `nextId`. Remedy: replay on a new fork, with `idGap`.
 * - `idCount`, `key`: a command allocates more or fewer ids, or inserts a different key. Remedy: allocate additional
 *   ids last, and check the rows.
 * - `conflict`: a batch that did not run again conflicts with the correction. Remedy: pass `resolve` to the replay.
 * - `upgrade`: a data upgrade ran after the fork point. Remedy: fork after it, and correct older rows by hand.
 * - `erasure`: a batch before an erasure differs, perhaps because erased rows are missing. Remedy: replay with the old
 *   handlers, and `exclude` what differs.
 * - `correction`: an earlier merge has corrected some of the same batches. Remedy: fork at the end of that replay, or
 *   later.
 * - `undo`: an undo reverted the original changes, not the replayed ones. Remedy: pass `catchUp`, or correct its rows
 *   in the fork.
 * - `timer`: the parent has fired a timer that differs in the fork, and you merge `timers`. Remedy: cancel or set that
 *   timer in the fork.
 */
export interface ReplayWarning {
  readonly kind:
    | 'outcome'
    | 'event'
    | 'projection'
    | 'overwrite'
    | 'id'
    | 'idCount'
    | 'key'
    | 'skipped'
    | 'nondeterministic'
    | 'later'
    | 'conflict'
    | 'upgrade'
    | 'erasure'
    | 'correction'
    | 'timer'
    | 'undo';
  /** The batch of the parent; for a `correction`, the last one that was replayed. */
  readonly offset: number;
  /** The name of its command, if it has one. */
  readonly command?: string;
  readonly message: string;
}

/** Options of `merge`. */
export interface MergeOptions<S extends Tables, E extends Events = NoEvents> extends Pick<
  TransactOptions<S>,
  'meta' | 'id'
> {
  /**
   * Decides conflicts: `ours` is the parent's row, and `theirs` is the fork's.
   *
   * If the parent and the fork have both changed the same field of a row, that is a conflict even if the new values are
   * equal. For a balance, return a row with `ours + theirs - base` in that field, so that both changes count.
   */
  readonly resolve?: ResolveConflict<S, E>;
  /**
   * Emits the fork's events in the parent, except those of timers, and those of a replay that the parent has emitted
   * already. Required if the fork has such events. Unless it is false, the fork must still have all its batches.
   */
  readonly events?: boolean;
  /** Merges the timers that the fork has set or cancelled. Required if it has any, and false if it has fired one. */
  readonly timers?: boolean;
  /**
   * After a replay: also replays and corrects the commands that the parent has run since, up to the merge's commit.
   * Default: false, so the merge is refused if one of those commands would have written different rows.
   */
  readonly catchUp?: boolean;
  /** The warnings of a replay that you accept: their kinds, or a test for each. Any other refuses the merge. */
  readonly ignoreWarnings?: readonly ReplayWarning['kind'][] | ((warning: ReplayWarning) => boolean);
  /** Ends the merge with `WaitAborted` while it reads the fork. */
  readonly signal?: Abort;
}

export interface MergeMethod<S extends Tables, E extends Events> {
  /** Shows what a merge would do, and commits nothing. */
  merge(
    fork: { readonly origin: Position },
    options: MergeOptions<S, E> & { readonly dryRun: true },
  ): Promise<MergePreview<S, E>>;
  /**
   * Commits the net changes of a fork as one transaction, by a three-way merge of fields. A fork is merged once.
   *
   * Lists and nested objects count as one field. Deletions do not cascade again: if a newer row of the parent refers to
   * a row that the fork has deleted, the merge is refused with `ReferenceViolation`. Events that the parent has already
   * emitted for a replayed command are never merged, so nobody gets an email twice.
   *
   * - A merge does not know what a transaction has read. Check rules that span rows in the dry run.
   * - A fork is merged once, and only into the store object that made it. If the fork changes the merged data's
   *   definitions, deploy that release first.
   * - Users cannot undo replayed commands after a merge has changed something.
   * - A large merge blocks the process while it commits, and must fit into one transaction.
   *
   * @param fork an open fork of this store
   * @param options see {@link MergeOptions}
   * @returns the new batch, whose `meta.merges` is the lineage of the fork
   * @throws (rejects) `Conflict` with the open `conflicts`, or with the `warnings` of a replay; `AlreadyMerged`;
   *   `IdReused`; `OptionInvalid` if it has events or timers, and the option of that name is missing;
   *   `SchemaIncompatible` if its changes have other definitions; and the errors of `transact`
   */
  merge(
    fork: { readonly origin: Position },
    options?: MergeOptions<S, E> & { readonly dryRun?: false },
  ): Promise<Appended<S, undefined, E> | Repeated<S, E>>;
}
