import type { DomainEvent, EventSchemas, RowOf, Tables, View } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import type { StatedRelations, Where } from '../../../query/facade.js';

/** A value that is the same for all users, or a function that returns it for one. */
type PerUser<U, A> = A | ((user: U) => A);

type FieldOf<R> = R extends unknown ? keyof R & string : never;

/** What a user may read of the table `N`. */
export interface AccessRule<S extends Tables, N extends keyof S, U extends User = User, X = unknown> {
  /**
   * The condition that a row must meet to be visible: `true` for all rows, `false` for none, or a function of the user
   * that returns a condition. Access rules do not apply to the related rows that the condition reads.
   */
  readonly read: PerUser<U, Where<S, N, X> | boolean>;
  /** Fields that are removed from the rows and cannot be used in queries. Primary key fields cannot be hidden. */
  readonly hide?: PerUser<U, readonly FieldOf<RowOf<S[N]>>[]>;
  /**
   * Whether a user may read old versions and deleted rows: with `at`, in histories and in `changes`. If it is set, a
   * deleted row must meet `read` both just before its deletion and now. Default: the option `defaultPast`.
   *
   * Rules judge the rows of a projection's recomputed past. Before its boundary:
   *
   * - A read folds the projections that it or its rules use. That counts towards `memoryPerUser`, and stops when the
   *   request ends. Long folds run one at a time, while other requests continue. To deny users that work, set
   *   `past: false`.
   * - What cannot be recomputed gives 410 with the code `ProjectionStale`. A history without `from` begins after it.
   * - `changes` sends recorded changes, so it answers 410 if a rule tests the projection's rows, directly or through a
   *   relation. `read: true` and `read: false` test none. An open stream ends with that error when the projection is
   *   rebuilt, also by an erasure.
   * - An access rule that tests the projection's rows makes each served read cost up to about two builds, even with
   *   cached states. The server folds on to the boundary to learn what became of those rows. `read: true` avoids that,
   *   and so does `readAt` in your own route, which must then check permissions itself.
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
   * Whether users may read the old versions and deleted rows of a table whose rule has no `past`. Live queries and undo
   * work either way. Default: true.
   */
  readonly defaultPast?: boolean;
  /**
   * If true, the fields that `hide` names are removed from rows in a command's result and in its rejection's data.
   * False states that users may see them there. An object counts as a row if a table stores its value under its key. It
   * also counts if it has three fields of a table. Two suffice if they are all the required fields, or if the other
   * properties are only objects, lists and null. So an object that merely resembles a row loses the field too.
   * Default: false, with a warning.
   */
  readonly hideInResults?: boolean;
  /**
   * Additional relations between tables, as for `queryOn`. Rules and queries can follow them like references. Default:
   * none.
   */
  readonly relations?: X & StatedRelations<S>;
  /** Which events a user may read, by event type. A type without a rule is hidden. Default: all hidden. */
  readonly events?: EventRules<S, E, U>;
  /**
   * The properties of a batch's `meta`, such as `actor`, that a user receives with changes and events. Default: none.
   */
  readonly meta?: PerUser<U, readonly string[]>;
}
