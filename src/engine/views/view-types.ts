import type { Explanation } from './explain.js';
import type {
  Derived,
  IndexesOf,
  IndexKey,
  Input,
  KeyOf,
  PrimaryTuple,
  Range,
  RowOf,
  SchemaInputOf,
  Tables,
  UniqueIndex,
} from '../../codecs/definitions/table-types.js';
import type { Written } from '../../codecs/standard-schema/standard-types.js';

type AsTuple<K> = K extends readonly unknown[] ? K : never;
type KeyIn<R, I, N extends keyof I> = AsTuple<IndexKey<R, I[N]>>;

/**
 * A range of an index to read, with an optional filter.
 *
 * A scan returns each row once, even if the row has several keys in the range.
 */
export interface ScanRange<K extends readonly unknown[], R> extends Range<K> {
  /**
   * Keeps only the rows for which this returns true; `limit` counts the rows that pass. The scan tests rows one by one,
   * so prefer an index if one can express the condition. Must be a pure function of the row.
   */
  readonly filter?: (row: R) => boolean;
}

/** The position after a page, from which the next page is read. */
export interface PageToken {
  readonly lineage: string;
  readonly offset: number;
  /** The last key of the page in the order-preserving encoding, as base64url. */
  readonly key: string;
}

/** One page of rows. The last page has no `next`. */
export interface Page<R> {
  readonly rows: readonly R[];
  readonly next?: PageToken;
}

/** The argument of `page`: a range, the page size as `limit`, and the previous page's `next` token as `after`. */
export type PageRange<K extends readonly unknown[], R = never> = ScanRange<K, R> & {
  readonly limit: number;
  readonly after?: PageToken;
};

/**
 * A table in a view. All methods read the state of the view; later writes are not visible. Scans are lazy: rows are
 * read during iteration, and each iteration starts from the beginning.
 *
 * Each read copies the byte arrays of a row, so keep large byte arrays in a table of their own, which scans of other
 * fields do not touch. The subscribers of one live query share one copy.
 *
 * Methods throw `ViewClosed` or `TransactionEnded` after the view or transaction has ended, `KeyInvalid` and
 * `RangeInvalid` for invalid arguments, and `FilterRefused` in a strict store.
 */
export interface TableReader<R, K, I> {
  /** The number of rows in the table. */
  readonly size: number;
  /** Returns the row with the given primary key, or undefined. */
  get(key: K): R | undefined;
  /**
   * Returns the row with the given primary key.
   *
   * @throws `RowNotFound`
   */
  getOrThrow(key: K): R;
  /** Returns true if the table has a row with the given primary key. */
  has(key: K): boolean;
  /** Returns the row with the given key in a unique index, or undefined: `users.find('byEmail', email)`. */
  find<N extends UniqueIndex<I>>(index: N, ...key: KeyIn<R, I, N>): R | undefined;
  /**
   * Returns the row with the given key in a unique index.
   *
   * @throws `RowNotFound`
   */
  findOrThrow<N extends UniqueIndex<I>>(index: N, ...key: KeyIn<R, I, N>): R;
  /** Returns rows in the order of the primary key. In a transaction, an iterator does not see later writes. */
  scan(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): Iterable<R>;
  /**
   * Returns rows in the order of an index, then of the primary key. A row with several entries is returned once.
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const Task = t.strict({ id: t.string, priority: t.number });
   * const tasks = table(Task, { primaryKey: 'id', indexes: { byPriority: ['priority'] } });
   * const store = createStore({ tables: { tasks } });
   * store.transact((tx) => {
   *   for (const [id, priority] of Object.entries({ a: 9, b: 1, c: 5 })) tx.tasks.insert({ id, priority });
   * });
   * const urgent = store.now().tasks.scan('byPriority', { gte: [5] });
   * console.log(Array.from(urgent, ({ id }) => id)); // [ 'c', 'a' ]
   * ```
   */
  scan<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): Iterable<R>;
  /** Returns the first row of a scan, or undefined. */
  first(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): R | undefined;
  first<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): R | undefined;
  /** Returns the last row of a scan, or undefined. */
  last(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): R | undefined;
  last<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): R | undefined;
  /** Returns the number of rows in a scan. */
  count(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): number;
  count<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): number;
  /**
   * Returns one page of a scan. To read the next page from the same state, open a view with `store.asOf(page.next)` and
   * pass `page.next` as `after`.
   *
   * A page token holds the offset of the view and the last key of the page. Pass it to `readAt`, and all pages show the
   * same state, whatever is written in between. This works as long as the store keeps that state.
   */
  page(range: PageRange<AsTuple<PrimaryTuple<K>>, R>): Page<R>;
  page<N extends keyof I & string>(index: N, range: PageRange<KeyIn<R, I, N>, R>): Page<R>;
  /**
   * Returns the plan of a scan without reading rows; see {@link Explanation}.
   *
   * Compare `entries`, the size of the range, with the number of rows that you get.
   */
  explain(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): Explanation;
  explain<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): Explanation;
  /**
   * Finds a row by longest prefix match, as in a routing table: the row whose last key part is the longest prefix of
   * the string that ends `key`. Returns undefined if there is none.
   */
  longestPrefix(key: AsTuple<PrimaryTuple<K>>): R | undefined;
  longestPrefix<N extends keyof I & string>(index: N, key: KeyIn<R, I, N>): R | undefined;
}

/**
 * A table in a transaction, which can also be written. Each statement is atomic. `W` is the input type of its Standard
 * Schema, if it has one.
 */
export interface TableWriter<R, K, I, W = unknown> extends TableReader<R, K, I> {
  /**
   * Inserts a row and returns it as stored.
   * @throws `UniqueViolation` with the conflicting row, `RowInvalid`, `UnknownField`, `MissingValue`, `KeyInvalid`,
   *   `RowTooLarge`, `BatchTooLarge`
   */
  insert(row: Written<R, W>): R;
  /**
   * Inserts a row, or replaces the row with the same primary key (an upsert). Returns the row as stored, and throws the
   * same errors as `insert`.
   */
  put(row: Written<R, W>): R;
  /**
   * Updates a row and returns it as stored. Pass the fields to change, or a function that takes the current row and
   * returns the new row. To remove an optional field, pass a function: a patch with `undefined` for a field that
   * has a value throws `RowInvalid`.
   *
   * The callback of `update` gets a deep copy of the row. If you have read a row earlier, and search the copy's array
   * for one of that row's objects, `indexOf` and `===` find no match. Compare the objects' ids instead.
   *
   * @throws `RowNotFound`; `KeyChanged` if the update changes the primary key; and the errors of `insert`
   */
  update(key: K, change: PatchOf<R, W> | ((row: R) => Written<R, W>)): R;
  /** Deletes a row. Returns false if there was none. */
  delete(key: K): boolean;
  /** Deletes the rows that a scan of the range would return; returns their number. */
  deleteRange(range?: ScanRange<AsTuple<PrimaryTuple<K>>, R>): number;
  deleteRange<N extends keyof I & string>(index: N, range?: ScanRange<KeyIn<R, I, N>, R>): number;
}

/** The fields to change in an `update`: `Patch<Task>`. Only a field that the row lacks may be undefined. */
export type Patch<R> = { readonly [F in keyof R]?: Input<R[F]> | undefined };

type PatchOf<R, W> = unknown extends W ? Patch<R> : { readonly [F in keyof W]?: W[F] | undefined };

/** The tables of a view, by name. */
export type Readers<S extends Tables> = {
  readonly [N in keyof S]: TableReader<RowOf<S[N]>, KeyOf<S[N]>, IndexesOf<S[N]>>;
};

/** The tables of a transaction, by name. The tables of projections are read-only. */
export type Writers<S extends Tables> = {
  readonly [N in keyof S]: S[N] extends Derived
    ? TableReader<RowOf<S[N]>, KeyOf<S[N]>, IndexesOf<S[N]>>
    : TableWriter<RowOf<S[N]>, KeyOf<S[N]>, IndexesOf<S[N]>, SchemaInputOf<S[N]>>;
};

/**
 * An immutable view of the whole state at one offset, opened in constant time. A query is a function of a view, so the
 * same query can read the newest state, a past state or a transaction, or be a live query.
 *
 * It has a {@link TableReader} for each table, under the table's name. It also has its `offset`, the `lineage` of its
 * log, and `close()`, which releases the history that it pins.
 */
export type View<S extends Tables> = Readers<S> & ViewHandle;

/** The members of a view besides its tables. */
export interface ViewHandle extends Disposable {
  /** The offset of the last batch in this state; 0 before the first batch. */
  readonly offset: number;
  /** The id of the log that the offset belongs to. */
  readonly lineage: string;
  /** Releases the history that the view pins. A view that is not closed releases it when it is garbage collected. */
  close(): void;
}
