import type { DomainEvent, EventSchemas, RowOf, Tables, View } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import type { StatedRelations, Where } from '../../../query/facade.js';

/** A value that is the same for all users, or a function that returns it for one. */
type PerUser<U, A> = A | ((user: U) => A);

type FieldOf<R> = R extends unknown ? keyof R & string : never;

/** The fields of a row, and those of the row that a `topN` nests in it. */
type HideableField<R> =
  | FieldOf<R>
  | (R extends { readonly rank: number; readonly row: infer Nested } ? `row.${FieldOf<Nested>}` : never);

/** What a user may read of the table `N`. */
export interface AccessRule<S extends Tables, N extends keyof S, U extends User = User, X = unknown> {
  /**
   * The condition that a row must meet to be visible: `true` for all rows, `false` for none, or a function of the user
   * that returns a condition. Access rules do not apply to the related rows that the condition reads.
   *
   * A function's condition must not contain null or undefined, since a user without a team would see all rows without
   * one. To test for null, write `{ deletedAt: { isNull: true } }`.
   *
   * If a rule throws or names an unknown field, the caller gets 500, and `onError` gets the cause. While a projection
   * is being built, a read whose rule needs that projection gets 503.
   *
   * To keep rules fast:
   *
   * - Index the fields that a rule compares with the user, such as `team`.
   * - Prefer equalities, also under `$has`. They let the server skip users unaffected by a write. Negations do not.
   * - Prefer conditions that users share. The server evaluates a query once for all users with the same `user.team`,
   *   but separately for each `user.id`.
   */
  readonly read: PerUser<U, Where<S, N, X> | boolean>;
  /**
   * Fields that are removed from the rows and cannot be used in queries. Primary key fields cannot be hidden.
   *
   * The type of a row includes its hidden fields. Make them optional in the schema, so that the compiler asks for a
   * check.
   *
   * A command fails with `HiddenFieldRemoved` if it writes a whole row, with `put` for example, that removes a field
   * which is hidden from its user, sets one to null, or changes one that has a default. The callback of `update` may.
   *
   * The table of a `topN`, `groupBy` or `join` does not inherit the rules of its sources. If it may show their hidden
   * fields, `serve` requires its own `hide`. That must be a constant `[]`, or have all fields that are known to show
   * hidden ones.
   *
   * A `topN` or a `join` may show hidden fields if its source hides any field, and a `groupBy` if its source hides a
   * field that it groups by or measures. A source's `hide` function counts as hiding any field. A projection of such a
   * projection needs its own `hide` too, but a rule with `read: false` needs none.
   *
   * The `hide` of a `join` must list its fields that have the name of a hidden source field. `serve` compares constant
   * lists when it starts. If a list is a function, the comparison happens at each user's read, which fails, and
   * `onError` gets `RuleInvalid`.
   *
   * A `topN` nests the rows of its source. Name such a field as `row.cost`. The fields of `by` cannot be hidden, and
   * `rank` still tells the order of the index. A nested row alone cannot be told from a row of the source, so
   * `hideInResults` removes the fields of both rules from either.
   */
  readonly hide?: PerUser<U, readonly HideableField<RowOf<S[N]>>[]>;
  /**
   * Whether a user may read old versions and deleted rows: with `at`, in histories and in `changes`. A deleted row
   * must meet `read` both just before its deletion and now. Live queries and undo work either way. Default: false.
   *
   * Rules judge the rows of a projection's recomputed past. Before its boundary:
   *
   * - A read folds the projections that it or its rules use. That counts towards `memoryPerUser`, and stops when the
   *   request ends. Long folds run one at a time, while other requests continue. Grant `past` only to users who may
   *   cause that work.
   * - What cannot be recomputed gives 410 with the code `ProjectionStale`. A history from `'oldest'` begins after it.
   * - `changes` sends recorded changes, so it answers 410 if a rule tests the projection's rows, directly or through a
   *   relation. `read: true` and `read: false` test none. An open stream ends with that error when the projection is
   *   rebuilt, also by an erasure.
   * - An access rule that tests the projection's rows makes each served read cost up to about two builds, even with
   *   cached states. The server folds on to the boundary to learn what became of those rows. `read: true` avoids that,
   *   and so does `readAt` in your own route, which must then check permissions itself.
   *
   * If the past is denied, a query with `at` gets 403 even if it reads the table only for related rows, a condition or
   * a count. `GET changes` gets 403 if it names the table, and otherwise leaves it out. Events follow their own rules.
   *
   * For a deleted row, "now" includes the related rows that were deleted in the same batch, and no other deleted row
   * grants access. So the row is hidden in these cases:
   *
   * - A comment is deleted while its ticket is private, and then that is shared.
   * - The `read` condition looks up the user in a table of team members, and the user was added to that table after the
   *   row was deleted, or was removed in a batch before or after the deletion.
   * - A comment is deleted, and its ticket in a later batch.
   *
   * If a cascade deletes a ticket's comments, or a project with its members, they stay visible to those who saw them.
   *
   * Reusing a primary key does not expose the previous row's history, provided that the rule reads permissions from
   * rows. Undoing a deletion counts as reuse, but deleting and inserting in one transaction is an update. A deleted row
   * is also hidden from users who may not see the newest row with its key.
   *
   * A rule with `$hasNo` or `$not` hides the past wherever memoir cannot be sure that the rule holds. A deleted related
   * row still hides the versions from before its deletion. After an erasure in a table that the rule searches under the
   * negation, the rule can hide the past before that erasure. With `projectionPast: 'recorded'`, building or rebuilding
   * any projection counts as such an erasure in the tables of all projections.
   */
  readonly past?: PerUser<U, boolean>;
}

/** The read rules, by table name. A table without a rule is hidden. */
export type AccessRules<S extends Tables, U extends User = User, X = unknown> = {
  readonly [N in keyof S]?: AccessRule<S, N, U, X>;
};

/**
 * Who may read events, by event type. A rule function gets a view of the current state. A type without a rule is
 * hidden.
 */
export type EventRules<S extends Tables, E extends EventSchemas, U extends User = User> = {
  readonly [N in keyof E]?: boolean | ((user: U, event: DomainEvent<Pick<E, N>>, view: View<S>) => boolean);
};

/** The options of `serve` that determine what users may read. By default, they can read nothing. */
export interface AccessOptions<S extends Tables, E extends EventSchemas, U extends User = User, X = unknown> {
  /** Which rows and fields a user may read, by table. A table without a rule is hidden. Default: all hidden. */
  readonly access?: AccessRules<S, U, NoInfer<X>>;
  /**
   * If true, the access rules apply to the rows in a command's result and in its rejection's data. False states that
   * users may see everything there. Default: true.
   *
   * A row becomes null if the caller could read it neither before nor after the command, unless the command has
   * inserted it. The command still commits. For this, an object counts as a row if it has the row's primary key and
   * one of its other values, or if it is a whole row that has only key fields.
   *
   * The fields that `hide` names are removed. For this, an object counts as a row if a table stores its value under its
   * key. It also counts if it has three fields of a table. Two suffice if they are all the required fields, or if the
   * other properties are only objects, lists and null. So an object that merely resembles a row loses the field too.
   */
  readonly hideInResults?: boolean;
  /**
   * Additional relations between tables, as for `queryOn`. Rules and queries can follow them like references. Default:
   * none.
   */
  readonly relations?: X & StatedRelations<S>;
  /**
   * Which events a user may read, by event type. A type without a rule is hidden. Default: all hidden.
   *
   * To show all `Closed` events to every user, write `events: { Closed: true }`. To decide for each event, replace true
   * with a function `(user, event, view) => boolean`. `view` shows the current tables, so the ticket of an old event
   * may have been deleted. Return false in that case.
   */
  readonly events?: EventRules<S, E, U>;
  /**
   * The properties of a batch's `meta`, such as `actor`, that a user receives with changes and events. Default: none.
   *
   * The server records who ran each command as `meta.actor`. To let users see who made each change, write
   * `meta: ['actor']`.
   */
  readonly meta?: PerUser<U, readonly string[]>;
}
