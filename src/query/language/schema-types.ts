// What the types of tables tell about their fields and relations. `D` is a `Database`, `N` the name of a table.

import type { ReferencesOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { KeyPart } from '../../codecs/keys/key.js';

export type Scalar = KeyPart | Uint8Array;

/** The fields of any branch of a union. */
export type FieldName<R> = R extends unknown ? keyof R & string : never;
export type FieldValue<R, F> = R extends unknown ? (F extends keyof R ? R[F] : undefined) : never;

/**
 * A relation from the table `N` to another table, joined on fields that you name. Use it where there is no reference.
 */
export type StatedRelation<S extends Tables, N extends keyof S> = {
  readonly [M in keyof S]: {
    readonly table: M;
    /** The join condition: maps each field of the table `N` to the field of the related table that must equal it. */
    readonly on: { readonly [F in FieldName<RowOf<S[N]>>]?: FieldName<RowOf<S[M]>> };
    /**
     * If true, the relation yields the first related row by primary key, or null, instead of a list. Default: false.
     *
     * A path in `where` can follow it only if it joins on the related table's primary key; otherwise use `$has`.
     */
    readonly one?: boolean;
  };
}[keyof S];

/** The option `relations` of `queryOn` and `serve`: additional relations, by table and then by relation name. */
export type StatedRelations<S extends Tables> = {
  readonly [N in keyof S]?: Readonly<Record<string, StatedRelation<S, N>>>;
};

export interface Database {
  readonly tables: Tables;
  readonly stated: unknown;
  /** What a reference with required fields leads to. It is `optional` where an access rule can hide the row. */
  readonly reference: 'one' | 'optional';
}

export type RowIn<D extends Database, N> = RowOf<D['tables'][N & string]>;

/** A field or a nested one, by its dotted name. */
export interface Entry<P = string, T = unknown> {
  readonly path: P;
  readonly type: T;
}

/** The fields of a row, and those of objects within it, to a depth of four. */
export type Entries<R, Above extends string = '', Depth extends readonly 0[] = []> = Depth['length'] extends 4
  ? never
  : FieldName<R> extends infer F
    ? F extends string
      ? EntriesAt<`${Above}${F}`, FieldValue<R, F> | (string extends F ? undefined : never), Depth>
      : never
    : never;

type EntriesAt<P extends string, T, Depth extends readonly 0[]> =
  | Entry<P, T>
  | (unknown extends T
      ? Entry<`${P}.${string}`>
      : [Objects<T>] extends [never]
        ? never
        : OrMissing<Entries<Objects<T>, `${P}.`, [...Depth, 0]>, [T] extends [Objects<T>] ? never : undefined>);

type OrMissing<E, U> = E extends Entry<infer P, infer T> ? Entry<P, T | U> : never;

export type Objects<T> = Exclude<T, Scalar | undefined | readonly unknown[]>;

/** The names of the entries whose values are of a type, apart from null and missing ones. */
export type PathTo<E, T> =
  E extends Entry<infer P extends string, infer V>
    ? unknown extends V
      ? Scalar extends T
        ? P
        : never
      : [NonNullable<V>] extends [T]
        ? P
        : never
    : never;

export type TypeAt<E, P> = E extends Entry<infer Q, infer T> ? (P extends Q ? T : never) : never;

/** `one` leads to exactly one row, `optional` to a row or null. */
export interface Related<Name = string, Target = string, Count = 'one' | 'optional' | 'many'> {
  readonly name: Name;
  readonly target: Target;
  readonly count: Count;
}

/** The relations of a table. If names collide, stated relations win, then references, then reverse references. */
export type RelationsOf<D extends Database, N> = Hiding<
  Stated<FieldValue<D['stated'], N>>,
  Hiding<Forward<D, N>, Backward<D, N>>
>;

/** The relations in `A`, and those in `B` whose names `A` does not have. */
type Hiding<A, B> = A | Exclude<B, { readonly name: A extends Related<infer Name> ? Name : never }>;

type Stated<X> = X extends object
  ? {
      [K in keyof X]: Related<K, FieldValue<X[K], 'table'>, X[K] extends { readonly one: true } ? 'optional' : 'many'>;
    }[keyof X]
  : never;

/** The relations that follow the references of a table. */
type Forward<D extends Database, N, F = ReferencesOf<D['tables'][N & string]>> = {
  [K in keyof F]-?: F[K] extends { readonly to: infer To; readonly fields: readonly (infer Field)[] }
    ? Related<
        K,
        To extends () => infer T ? NameOf<D, RowOf<T>> : N,
        [FieldValue<RowIn<D, N>, Field>] extends [{}] ? D['reference'] : 'optional'
      >
    : never;
}[keyof F];

/** Finds a table's name by its row type, because the type system cannot compare table definitions by identity. */
type NameOf<D extends Database, R> = {
  [M in keyof D['tables']]: [R, RowIn<D, M>, keyof R] extends [RowIn<D, M>, R, keyof RowIn<D, M>] ? M : never;
}[keyof D['tables']];

/** The relations that lead back along the references to a table. */
type Backward<D extends Database, N> = {
  [M in keyof D['tables'] & string]: BackFrom<M, NamesTo<Forward<D, M>, N>>;
}[keyof D['tables'] & string];

type NamesTo<R, N> = R extends Related<infer K, infer Target> ? (N extends Target ? K : never) : never;

/** The reverse relations for the references `K` of the table `M`. A sole one is also available under the name `M`. */
type BackFrom<M extends string, K, All = K> = K extends string
  ? Related<`${M}By${Capitalize<K>}`, M, 'many'> | ([All] extends [K] ? Related<M, M, 'many'> : never)
  : never;

/** The fields of a row, and those of related rows through up to three to-one relations. */
export type Columns<D extends Database, N, Above extends string = '', Depth extends readonly 0[] = []> =
  | Entries<RowIn<D, N>, Above>
  | (Depth['length'] extends 3 ? never : ColumnsVia<D, RelationsOf<D, N>, Above, [...Depth, 0]>);

type ColumnsVia<D extends Database, R, Above extends string, Depth extends readonly 0[]> =
  R extends Related<infer K extends string, infer Target, infer Count extends 'one' | 'optional'>
    ? OrMissing<Columns<D, Target, `${Above}${K}.`, Depth>, Count extends 'one' ? never : undefined>
    : never;

// Every query needs the names below, but few use one. So they are plain strings, and `RelatedValue` finds the type of
// a name only when it is used: with `Columns`, the compiler would do ten times the work.

/** Where a name is used. `where` accepts any field; `orderBy` accepts scalars and counts of related rows. */
type Use = 'where' | 'orderBy';

/** Paths through up to three to-one relations, such as `assignee.team`, and counts such as `comments.$count`. */
export type RelatedName<D extends Database, N, U extends Use, Depth extends readonly 0[] = []> =
  RelationsOf<D, N> extends infer R
    ? R extends Related<infer K extends string, infer Target, infer Count>
      ? `${K}.${Count extends 'many' ? CountName<U> : NameIn<D, Target, U, [...Depth, 0]>}`
      : never
    : never;

type CountName<U> = U extends 'orderBy' ? '$count' : never;

type NameIn<D extends Database, N, U extends Use, Depth extends readonly 0[]> =
  | Literal<PathTo<Entries<RowIn<D, N>>, U extends 'orderBy' ? Scalar : unknown>>
  | (Depth['length'] extends 3 ? never : RelatedName<D, N, U, Depth>);

/**
 * Leaves out patterns, such as the keys of a map. They would become index signatures of the conditions on every related
 * table, which would then accept misspelt fields, and refuse values whose type is an interface.
 */
type Literal<P> = P extends string ? (Record<never, 0> extends Record<P, 0> ? never : P) : never;

/** The type of the value that a name leads to from a row. It includes `undefined` if a related row may be missing. */
export type RelatedValue<D extends Database, N, P> = [TypeAt<Entries<RowIn<D, N>>, P>] extends [never]
  ? P extends `${infer K}.${infer Rest}`
    ? ValueVia<D, Extract<RelationsOf<D, N>, { readonly name: K }>, Rest>
    : never
  : TypeAt<Entries<RowIn<D, N>>, P>;

type ValueVia<D extends Database, R, P> =
  R extends Related<unknown, infer Target, infer Count>
    ? RelatedValue<D, Target, P> | (Count extends 'one' ? never : undefined)
    : never;
