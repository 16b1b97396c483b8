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
   * True removes the fields that `hide` names from the rows in a command's result and in the data of its rejection.
   * False states that users may get them there. An object counts as a row if a table has its value under its key.
   * Otherwise it does if it has three fields of a table, or two that are all the required ones or stand beside only
   * objects, lists and null. So a mere look-alike loses the field too. Default: false, with a warning.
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
