import type {
  Derived,
  IndexesOf,
  KeyOf,
  RowOf,
  SchemaInputOf,
  Table,
  Tables,
} from '../../codecs/definitions/table-types.js';

/** A name that is a single literal type, or `string`. A union is refused: it does not say which name is meant. */
export type One<N extends string, All extends string = N> = N extends unknown ? ([All] extends [N] ? N : never) : never;

/** A literal name that is not taken. `string` is refused: the new type would not say what was added. */
export type NewName<N extends string, Taken> = string extends N ? never : Exclude<One<N>, Taken>;

/** Marks `U` as derived, and so read-only in transactions, if `T` is. */
type Like<T, U> = T extends Derived ? U & Derived : U;

/** The tables of a store after an index was added. */
export type WithIndex<S extends Tables, N extends keyof S, I extends string, D> = {
  readonly [T in keyof S]: T extends N
    ? Like<S[T], Table<RowOf<S[T]>, KeyOf<S[T]>, IndexesOf<S[T]> & { readonly [_ in I]: D }, SchemaInputOf<S[T]>>>
    : S[T];
};

/** The tables of a store after an index was dropped. */
export type WithoutIndex<S extends Tables, N extends keyof S, I extends string> = {
  readonly [T in keyof S]: T extends N
    ? Like<S[T], Table<RowOf<S[T]>, KeyOf<S[T]>, Omit<IndexesOf<S[T]>, I>, SchemaInputOf<S[T]>>>
    : S[T];
};

/** The tables of a store after a table was added. */
export type WithTable<S extends Tables, N extends string, T extends Table> = {
  readonly [M in keyof S | N]: M extends keyof S ? S[M] : T;
};
