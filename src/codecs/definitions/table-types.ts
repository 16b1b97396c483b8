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
  /**
   * Refuses writes that would give two rows the same key, with `UniqueViolation`. Default: false.
   *
   * A unique index is checked at each statement, so swapping two keys needs a temporary value.
   */
  readonly unique?: boolean;
  /**
   * `true` leaves a row out of the index if an indexed field is missing; `'null'` also leaves it out if the field is
   * null. Default: false, so writing a row that lacks an indexed field throws `MissingValue`.
   */
  readonly sparse?: boolean | 'null';
  /**
   * Makes a partial index: only rows for which this returns true are indexed. Must be a pure function of the row. A row
   * that it excludes needs no value for the index.
   */
  readonly where?: (row: R) => boolean;
}

/**
 * How a table is indexed. A list of fields is short for `{ on: [...] }`.
 * - `on`: the values of these fields, in this order; with `lower`, strings are lower-cased
 * - `each`: one entry for each element of an array field
 * - `keys`, `entries`: one entry for each name, or name and value, of a string map
 * - `by`: a key computed from the row; return `undefined` for a missing value, and otherwise always the same number of
 *   parts
 *
 * An empty array or map has no entries, which is never an error. `lower` maps each code point on its own, by a table
 * that is the same on every platform. It does not fold case: `ß` stays `ß`.
 * `by` and `where` get the stored Dates and bytes, and must not modify them.
 *
 * Two Unicode forms of `é` remain different keys, too.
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

/**
 * The type of a value that callers may pass. It needs its brands, such as those of `t.brand` and `UUID`, except that
 * `t.Int` takes any number. A brand of your own on `t.Int` is required.
 *
 * A Standard Schema is written by its input type. To require a brand of Zod there, use `.brand<'ParcelId', 'inout'>()`.
 */
export type Input<T> =
  T extends Brand<infer B>
    ? keyof B extends 'Int'
      ? number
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

/**
 * The type of an index's key, as a tuple, for the row type `R` and the index definition `S`:
 * `IndexKey<Task, ['queue', 'priority']>`.
 */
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
 * The range of index keys that a scan reads, and its direction and limit. Keys are tuples: `{ gte: [5] }`.
 *
 * A bound with fewer parts than the key stands for all keys that begin with it: `gte` and `lte` include those keys,
 * `gt` and `lt` exclude them.
 */
export interface Range<K extends readonly unknown[]> {
  /** Only keys that begin with these whole parts: `{ prefix: ['queue-7'] }`. */
  readonly prefix?: Prefix<K>;
  /** Like `prefix`, but the last part matches every string that starts with it. */
  readonly startsWith?: StringPrefix<K>;
  readonly gt?: Prefix<K>;
  readonly gte?: Prefix<K>;
  readonly lt?: Prefix<K>;
  readonly lte?: Prefix<K>;
  /** Reads in descending key order. Default: false. */
  readonly reverse?: boolean;
  /** The maximum number of rows. Default: no limit. */
  readonly limit?: number;
}

/** The names of a table's unique indexes. */
export type UniqueIndex<I> = { [N in keyof I]: I[N] extends { readonly unique: true } ? N : never }[keyof I] & string;

declare const types: unique symbol;

/** How to read a field from rows that were stored before the field was added or renamed. */
export interface FieldNotes<T = unknown> {
  /**
   * Former names of the field. If the log has data under both names, the fields are merged: the one that was defined
   * later wins, or else the new name, and a written value wins over a default. If the alias names a field that is still
   * defined, older rows get a copy of its value, which is fixed when the row is next written or saved in a snapshot.
   * Another field can take over the former name, even in the same release, if both have an alias. Swapping two names
   * needs `migrate` if the schema then looks the same.
   *
   * An alias cannot be reverted. If it named the wrong field, give the field a new name with the right alias. Programs
   * that read over plain HTTP get the new names immediately. If they cannot be updated, add a route that calls `readAs`
   * and keeps the old names.
   */
  readonly aliases?: readonly string[];
  /**
   * The value that the field gets in stored rows that lack it. If you change the default later, those rows keep the
   * first default that the log recorded. A default for an existing optional field fills older rows, too, unless the log
   * has recorded no release yet and the default is the only change to the table.
   */
  readonly default?: T;
}

/** The `FieldNotes` of nested fields, by path. Lists, maps and unions are not a part of a path. */
export type NestedNotes<F extends string> = { readonly [P in `${F}.${string}`]?: FieldNotes };

/**
 * Size limits of a table or a store. A transaction that would exceed a limit fails with `BatchTooLarge`. Pending
 * transactions count. Limits are not enforced on replicas, by `restore`, or while a projection is rebuilt.
 *
 * A transaction that adds nothing is never refused. `store.stats().limits` reports the usage, and `onError` gets a
 * warning before a limit is reached.
 *
 * A string counts as its length plus 2 bytes, and a byte array as its length. An object or array counts as 8 bytes plus
 * its contents, and each field name and any other value as 8. The count is the same on every machine.
 */
export interface Quota {
  /** The maximum number of rows. Default: no limit. */
  readonly rows?: number;
  /**
   * The maximum total size of the rows, in bytes. Sizes are estimated: a string counts as its length plus 2, any other
   * value and each field name as 8. Default: no limit.
   */
  readonly bytes?: number;
}

/** The options of a table. */
export interface TableOptions<R, P, I> {
  /** The field that identifies a row, or a tuple of fields for a composite key. */
  readonly primaryKey: P;
  /** The secondary indexes, by name; see {@link IndexSpec}. */
  readonly indexes?: I;
  /**
   * Former names of the table. Rows that older logs and snapshots store under these names are read into this table. If
   * the log has rows under both names, the tables are merged. That is refused if they share a key, if one has `migrate`
   * steps, or if they differ in the default or the drop of a field.
   */
  readonly aliases?: readonly string[];
  /**
   * Former names and defaults of fields, for reading older rows. The keys are field names or paths (`address.zip`).
   *
   * A path also reaches into values that a custom codec stores as plain data, such as the items of a `nonEmptyArray`.
   * Lists are not part of the path, and the content of an `Option` is `value`. Inside such values, memoir checks
   * neither the path nor the type of the default, only that the codec accepts the converted values, and `memoir plan`
   * says `limited` if the codec's name changes.
   *
   * Such a path cannot lead through a map, a new field needs its default here even if its codec has one, and a former
   * name must not be reused for another field of the same object. A patch of a rolled-back release gets the former name
   * back only if its codec requires that field.
   *
   * Outside custom codecs, a new field needs no default if its io-ts codec decodes a missing value, unless that value
   * comes from a clock or is random.
   */
  readonly fields?: NoInfer<{ readonly [F in Names<R>]?: FieldNotes<Input<R[F]>> } & NestedNotes<Names<R>>>;
  /**
   * The number of the table's last `migrate` step. A client sees no steps, so it needs this to tell whether it is older
   * than the server: with another version, it gets no rows of the table, and asks for a reload. Default: 1.
   *
   * The original rows have version 1, so set the option to 2 with the first migration, in the module that the client
   * and the server share. If you migrate a served table, but give it no `version`, `serve` refuses to start.
   *
   * A store refuses a `version` that differs from the number of the table's last step. A client with a new version
   * discards the rows that the old page has stored.
   */
  readonly version?: number;
  /** The maximum number of rows in the table, and their maximum total size. Default: no limits. */
  readonly limits?: Quota;
  /**
   * The field that holds a row's expiry time: a Date, or milliseconds since 1970. From that time on, transactions do
   * not see the row. A row with no value in the field never expires. Writing a time between 1970 and March 1973 is
   * refused with `RowInvalid`, as seconds or a duration, unless the store's clock is that early too. 0 is allowed.
   * If a stored row has such a time, opening or restoring fails with `SchemaIncompatible`, and no row is deleted.
   *
   * If rows have expired while the store was closed, a writer deletes them before `openStore` resolves. Until the
   * deletion is committed, reads outside a transaction still see an expired row: a replica waits for the writer, a node
   * for the leader, and `createFsm` for its next command.
   *
   * An undo restores neither expired rows nor what their deletion did to other rows. With `expect`, expired rows are
   * deleted in a batch before the check, so an expectation of the head, or of a query that reads them, fails.
   *
   * An expired row can get stuck if `setNull` is refused, for example by a unique index without `sparse: 'null'`.
   * `onError` gets `ExpiredRowStuck`, and transactions that read the row fail. Change or delete its children.
   *
   * Expiry ignores a clock jump above `clockJumpMax`, so that a wrong date does not delete all sessions. A projection
   * that throws on an expired row's deletion fails every transaction until you fix it.
   *
   * If more than 1,024 rows expire at the same time, the store deletes them in the background. A transaction waits for
   * that deletion only in these cases:
   *
   * - The transaction uses the table with the expired rows, or a table that is linked to it by references (foreign
   *   keys).
   * - A projection reads a table that the deletion changes.
   * - The transaction has the option `expect`, with the log's newest offset or with a query that reads an affected
   *   table.
   * - The transaction brings the store or a table to 80 % of a quota that you have set in `limits`.
   * - You started the transaction with `transactAsync`.
   * - The affected tables are so large that deleting the expired rows might not fit into one batch of the log.
   */
  readonly expires?: NoInfer<TimeField<R>>;
}

/**
 * A table definition, as `table` returns it. It holds no rows. `R` is the row type, `K` the primary key type, `I` the
 * indexes, `W` the input type of the table's Standard Schema, if it has one, and `F` the references.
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

/** The type of a table's rows: `type Task = RowOf<typeof tasks>`. */
export type RowOf<T> = T extends { readonly [types]?: { readonly row: infer R } } ? R : never;
/** The type of a table's primary key: `type TaskId = KeyOf<typeof tasks>`. A composite key is a tuple. */
export type KeyOf<T> = T extends { readonly [types]?: { readonly key: infer K } } ? K : never;
/** The input type of a table's Standard Schema; `unknown` without one. */
export type SchemaInputOf<T> = T extends { readonly [types]?: { readonly input?: infer W } } ? W : unknown;
/** The references of a table, by name; `unknown` if its type does not tell. */
export type ReferencesOf<T> = T extends { readonly [types]?: { readonly references?: infer F } } ? F : unknown;
export type IndexesOf<T> = T extends { readonly indexes: infer I } ? I : never;
/** The primary key as a tuple, as ranges use it. */
export type PrimaryTuple<K> = K extends readonly unknown[] ? (K extends Uint8Array ? never : K) : readonly [K];
