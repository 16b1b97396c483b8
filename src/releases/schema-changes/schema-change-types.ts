import type {
  Derived,
  IndexesOf,
  KeyOf,
  RowOf,
  SchemaInputOf,
  Table,
  Tables,
} from '../../codecs/definitions/table-types.js';

/** Restricts a name parameter, as in `addIndex`, to one literal type or `string`. A union of names becomes `never`. */
export type One<N extends string, All extends string = N> = N extends unknown ? ([All] extends [N] ? N : never) : never;

/**
 * Restricts a name parameter, as in `addTable`, to one string literal that is not in `Taken`. Plain `string` becomes
 * `never`, because the returned store's type must know the new name.
 */
export type NewName<N extends string, Taken> = string extends N ? never : Exclude<One<N>, Taken>;

/** Marks `U` as derived, and so read-only in transactions, if `T` is. */
type Like<T, U> = T extends Derived ? U & Derived : U;

/** The type of the tables `S` after `addIndex` has added the index `I`, defined by `D`, to the table `N`. */
export type WithIndex<S extends Tables, N extends keyof S, I extends string, D> = {
  readonly [T in keyof S]: T extends N
    ? Like<S[T], Table<RowOf<S[T]>, KeyOf<S[T]>, IndexesOf<S[T]> & { readonly [_ in I]: D }, SchemaInputOf<S[T]>>>
    : S[T];
};

/** The type of the tables `S` after `dropIndex` has removed the index `I` from the table `N`. */
export type WithoutIndex<S extends Tables, N extends keyof S, I extends string> = {
  readonly [T in keyof S]: T extends N
    ? Like<S[T], Table<RowOf<S[T]>, KeyOf<S[T]>, Omit<IndexesOf<S[T]>, I>, SchemaInputOf<S[T]>>>
    : S[T];
};

/** The type of the tables `S` after `addTable` has added the table `T` under the name `N`. */
export type WithTable<S extends Tables, N extends string, T extends Table> = {
  readonly [M in keyof S | N]: M extends keyof S ? S[M] : T;
};
