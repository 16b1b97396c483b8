import type { Brand } from 'io-ts';

import type { KeyPart } from '../keys/key.js';
import type { StandardSchema } from '../standard-schema/standard-schema.js';

type Present<T> = Exclude<T, undefined>;
type Names<R> = keyof R & string;

/** Fields that can be part of an index key. */
export type KeyField<R> = { [F in Names<R>]-?: Present<R[F]> extends KeyPart ? F : never }[Names<R>];
/** Fields that can be part of the primary key: those that every row has. */
export type PrimaryField<R> = { [F in Names<R>]-?: R[F] extends KeyPart ? F : never }[Names<R>];
/** Fields that hold arrays of key parts. */
export type ArrayField<R> = {
  [F in Names<R>]-?: Present<R[F]> extends readonly KeyPart[] ? F : never;
}[Names<R>];
/** Fields that hold string maps. */
export type MapField<R> = {
  [F in Names<R>]-?: Present<R[F]> extends KeyPart | readonly unknown[]
    ? never
    : string extends keyof Present<R[F]>
      ? F
      : never;
}[Names<R>];

/** Fields that hold a time: a Date, or milliseconds since 1970. */
type TimeField<R> = {
  [F in Names<R>]-?: [Exclude<R[F], null | undefined>] extends [never]
    ? never
    : [Exclude<R[F], null | undefined>] extends [Date] | [number]
      ? F
      : never;
}[Names<R>];

/** The options that all forms of index share. */
export interface IndexOptions<R> {
  /** Rejects writes that would give two rows the same key. */
  readonly unique?: boolean;
  /** Leaves out rows without a value (with `'null'`, also those with a null). Otherwise a missing value is an error. */
  readonly sparse?: boolean | 'null';
  /** Includes only rows for which this returns true. Must be a pure function of the row. */
  readonly where?: (row: R) => boolean;
}

/**
 * How a table is indexed. A list of fields is short for `{ on: [...] }`.
 * - `on`: the values of these fields, in this order; with `lower`, strings are lower-cased
 * - `each`: one entry for each element of an array field
 * - `keys`, `entries`: one entry for each name, or name and value, of a string map
 * - `by`: a key computed from the row; return `undefined` for a missing value
 */
export type IndexSpec<R> =
  | readonly KeyField<R>[]
  | (IndexOptions<R> & { readonly on: readonly KeyField<R>[]; readonly lower?: boolean })
  | (IndexOptions<R> & { readonly each: ArrayField<R>; readonly lower?: boolean })
  | (IndexOptions<R> & { readonly keys: MapField<R> })
  | (IndexOptions<R> & { readonly entries: MapField<R> })
  | (IndexOptions<R> & { readonly by: (row: R) => readonly [KeyPart, ...KeyPart[]] | undefined });

/**
 * The indexes of a definition; none if it has no `indexes`. (A default for the type parameter would do the same, but
 * TypeScript would then not infer the parameters of `where` and `by`.)
 */
export type Declared<I> = string extends keyof I ? Record<never, never> : I;

/** The type of a value that callers may pass: without brands such as `t.Int`, which are checked at run time. */
export type Input<T> =
  T extends Brand<infer _>
    ? T extends number
      ? number
      : T extends string
        ? string
        : T extends bigint
          ? bigint
          : T
    : T extends KeyPart | undefined | Uint8Array
      ? T
      : T extends object
        ? { [F in keyof T]: Input<T[F]> }
        : T;

type FieldValues<R, F extends readonly unknown[]> = {
  readonly [I in keyof F]: F[I] extends keyof R ? Input<Present<R[F[I]]>> : never;
};
type Element<T> = T extends readonly (infer E)[] ? readonly [Input<E>] : never;
type MapValue<T> = T extends { readonly [name: string]: infer V } ? readonly [string, Input<V> & KeyPart] : never;

/** The key of an index, as a tuple. */
export type IndexKey<R, S> = S extends readonly unknown[]
  ? FieldValues<R, S>
  : S extends { readonly on: infer F extends readonly unknown[] }
    ? FieldValues<R, F>
    : S extends { readonly each: infer F extends keyof R }
      ? Element<Present<R[F]>>
      : S extends { readonly keys: unknown }
        ? readonly [string]
        : S extends { readonly entries: infer F extends keyof R }
          ? MapValue<Present<R[F]>>
          : S extends { readonly by: (row: never) => infer T }
            ? Input<Extract<T, readonly unknown[]>>
            : never;

/** The primary key as callers pass it: a single value for one field, a tuple for several. */
export type PrimaryKey<R, P> = P extends readonly unknown[]
  ? FieldValues<R, P>
  : P extends keyof R
    ? Input<R[P]>
    : never;

/** All prefixes of a key, from the empty to the full tuple. */
export type Prefix<T extends readonly unknown[]> = T extends readonly [...infer H, unknown]
  ? T | Prefix<H>
  : readonly [];

/** Prefixes of a key whose last part, a string, may itself be a prefix. */
type StringPrefix<T extends readonly unknown[]> = T extends readonly [...infer H, infer L]
  ? (L extends string ? readonly [...H, string] : never) | StringPrefix<H>
  : never;

/**
 * Which part of an index to read, and how. `prefix` matches whole key parts; in `startsWith`, the last part is a prefix
 * of a string. A bound shorter than the key covers every key that begins with it: `gte` and `lte` include them all,
 * `gt` and `lt` exclude them all. `limit` counts rows.
 */
export interface Range<K extends readonly unknown[]> {
  readonly prefix?: Prefix<K>;
  readonly startsWith?: StringPrefix<K>;
  readonly gt?: Prefix<K>;
  readonly gte?: Prefix<K>;
  readonly lt?: Prefix<K>;
  readonly lte?: Prefix<K>;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** The names of a table's unique indexes. */
export type UniqueIndex<I> = { [N in keyof I]: I[N] extends { readonly unique: true } ? N : never }[keyof I] & string;

declare const types: unique symbol;

/** Options of a field for reading rows that were written before it had its current definition. */
export interface FieldNotes<T = unknown> {
  /** Former names of the field. */
  readonly aliases?: readonly string[];
  /** The value of the field in rows written without it. */
  readonly default?: T;
}

/** The same for fields within others. Lists, maps and unions are not a part of a path. */
export type NestedNotes<F extends string> = { readonly [P in `${F}.${string}`]?: FieldNotes };

/** Upper limits of the rows of a table or a store. A transaction that would exceed one is refused. */
export interface Quota {
  readonly rows?: number;
  /** The size of all rows together: 2 bytes more than its length for a string, 8 for any other value and each name. */
  readonly bytes?: number;
}

/** The options of a table. */
export interface TableOptions<R, P, I> {
  readonly primaryKey: P;
  readonly indexes?: I;
  /** Former names of the table, by which older logs and snapshots are read. */
  readonly aliases?: readonly string[];
  /** Options for reading older rows, by field, or by a path such as `address.zip`. */
  readonly fields?: NoInfer<{ readonly [F in Names<R>]?: FieldNotes<Input<R[F]>> } & NestedNotes<Names<R>>>;
  /** The most rows, and bytes in all rows, that the table may have. Default: no limits. */
  readonly limits?: Quota;
  /**
   * The field that holds the time at which a row expires: a Date, or milliseconds since 1970. No transaction finds the
   * row from that time on. A row without a time never expires.
   */
  readonly expires?: NoInfer<TimeField<R>>;
}

/**
 * A table definition as data, with its row, key and index types. Created by `table`. `W` is the input type of its
 * Standard Schema, if it has one, and `F` are its references.
 */
export interface Table<R = unknown, K = unknown, I = unknown, W = unknown, F = unknown> {
  readonly primaryKey: readonly string[];
  readonly indexes: { readonly [N in keyof I]: I[N] };
  /** The Standard Schema of the rows; absent for an io-ts codec. */
  readonly schema?: StandardSchema;
  /** For type inference only; absent at run time. */
  readonly [types]?: { readonly row: R; readonly key: K; readonly input?: W; readonly references?: F };
}

declare const derived: unique symbol;

/** Marks a table that only a projection writes. Exists in types only. */
export interface Derived {
  readonly [derived]: true;
}

/** The tables of a store, by name. */
export type Tables = Readonly<Record<string, Table>>;

/** The rows of a table. */
export type RowOf<T> = T extends { readonly [types]?: { readonly row: infer R } } ? R : never;
/** The primary keys of a table. */
export type KeyOf<T> = T extends { readonly [types]?: { readonly key: infer K } } ? K : never;
/** The input type of a table's Standard Schema; `unknown` without one. */
export type SchemaInputOf<T> = T extends { readonly [types]?: { readonly input?: infer W } } ? W : unknown;
/** The references of a table, by name; `unknown` if its type does not tell. */
export type ReferencesOf<T> = T extends { readonly [types]?: { readonly references?: infer F } } ? F : unknown;
export type IndexesOf<T> = T extends { readonly indexes: infer I } ? I : never;
/** The primary key as a tuple, as ranges use it. */
export type PrimaryTuple<K> = K extends readonly unknown[] ? (K extends Uint8Array ? never : K) : readonly [K];
