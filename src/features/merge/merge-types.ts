import type { DomainEvent, Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Change } from '../../log/batch.js';
import type { MemoirError } from '../../platform/errors.js';

/**
 * A row that a merge cannot decide by itself. `ours` is the row in the store, `theirs` is the row that is merged into
 * it, and `base` is the row from which both started. `table` and `kind` narrow their types.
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
