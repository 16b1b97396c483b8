import type { DomainEvent, EventSchemas, RowOf, Tables, View } from '../../entries/index.js';
import type { User } from '../../protocol/caller.js';
import type { StatedRelations, Where } from '../../entries/query.js';

/** A value that is the same for all users, or a function that returns it for one. */
type PerUser<U, A> = A | ((user: U) => A);

type FieldOf<R> = R extends unknown ? keyof R & string : never;

/** What a user may read of the table `N`. */
export interface AccessRule<S extends Tables, N extends keyof S, U extends User = User, X = unknown> {
  /** The condition that visible rows meet; true for all rows and false for none. It reads related rows unrestricted. */
  readonly read: PerUser<U, Where<S, N, X> | boolean>;
  /** Fields that rows lack, and that queries cannot name. Not those of the primary key. */
  readonly hide?: PerUser<U, readonly FieldOf<RowOf<S[N]>>[]>;
}

/** The rules by table. A table without one is hidden. */
export type AccessRules<S extends Tables, U extends User = User, X = unknown> = {
  readonly [N in keyof S]?: AccessRule<S, N, U, X>;
};

/** Who may read the events of each type, given the present state. A type without a rule is hidden. */
export type EventRules<S extends Tables, E extends EventSchemas, U extends User = User> = {
  readonly [N in keyof E]?: boolean | ((user: U, event: DomainEvent<Pick<E, N>>, view: View<S>) => boolean);
};

/** The options of `serve` that say what users may read. Without them, they can read nothing. */
export interface AccessOptions<S extends Tables, E extends EventSchemas, U extends User = User, X = unknown> {
  readonly access?: AccessRules<S, U, NoInfer<X>>;
  /** Relations on stated fields, as for `queryOn`. Rules and queries can follow them like references. */
  readonly relations?: X & StatedRelations<S>;
  readonly events?: EventRules<S, E, U>;
  /** The properties of a batch's `meta` that come with its visible changes and events, such as `actor`. */
  readonly meta?: PerUser<U, readonly string[]>;
}
