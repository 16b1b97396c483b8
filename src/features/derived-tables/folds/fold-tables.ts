import type { IndexSpec, PrimaryField, Table } from '../../../codecs/definitions/table-types.js';
import type { DerivedTables } from '../definition/projection-types.js';

/** An untyped row, or the data of an event. */
export type Row = Readonly<Record<string, unknown>>;

/** A primary key, or the fields to group by. */
export type KeyFields<R> = PrimaryField<R> | readonly [PrimaryField<R>, ...PrimaryField<R>[]];

export type IndexesFor<R> = Readonly<Record<string, IndexSpec<R>>>;

/** The table of a predefined projection, which has the projection's name. */
export type FoldedTable<N extends string, R, K, I = Readonly<Record<never, never>>> = DerivedTables<{
  readonly [_ in N]: Table<R, K, I>;
}>;

/** An untyped table. The options of the predefined projections are type-checked instead. */
export interface FoldTable {
  get(key: unknown): Row | undefined;
  put(row: Row): Row;
  delete(key: unknown): boolean;
  deleteRange(range: object): number;
  scan(index: string, range?: object): Iterable<Row>;
  scan(range?: object): Iterable<Row>;
  first(range: object): Row | undefined;
  last(range: object): Row | undefined;
}

/** The tables that a predefined fold receives, by name. */
export type FoldTables = Readonly<Record<string, FoldTable>>;

export interface FoldedChange {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** Numbers fields as `left0`, `left1` and so on, so that their names cannot clash with other columns. */
export function columns<A>(prefix: string, fields: readonly string[], valueOf: (field: string, i: number) => A) {
  return Object.fromEntries(fields.map((field, i) => [`${prefix}${i}`, valueOf(field, i)]));
}
