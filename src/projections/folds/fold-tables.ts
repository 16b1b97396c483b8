import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { definitionOf, withDefinition, type FoldSource, type TableDefinition } from '../../codecs/definitions/table.js';
import type { IndexSpec, PrimaryField, Table, Tables } from '../../codecs/definitions/table-types.js';
import { RULES_VERSION } from '../../txn/rules-version.js';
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

/** Skipping a change that has no effect can reorder the other changes of its batch, so entries of version 0 do not. */
export function maySkipChanges(tx: FoldTables): boolean {
  return (Reflect.get(tx, RULES_VERSION) as number) >= 1;
}

/** By prefix. Folds call `columns` for each row, and V8 has to look up each newly built name. */
const columnNames = new Map<string, string[]>();

/** Numbers fields as `left0`, `left1` and so on, so that their names cannot clash with other columns. */
export function columns<A>(prefix: string, fields: readonly string[], valueOf: (field: string, i: number) => A) {
  const names = columnNames.getOrInsertComputed(prefix, () => []);
  const row: Record<string, A> = {};
  for (let i = 0; i < fields.length; i++) row[(names[i] ??= `${prefix}${i}`)] = valueOf(fields[i]!, i);
  return row;
}

/** A count or a sum in a row of state. It is 0 if the row or the column is absent. */
export function numberIn(state: Row | undefined, column: string): number {
  return (state?.[column] ?? 0) as number;
}

export function valuesOf(row: Row, fields: readonly string[]): readonly unknown[] {
  return fields.map((field) => row[field]);
}

/** Marks the tables of a fold with its sources, so that a server can tell whether they may show hidden fields. */
export function withSources(tables: Tables, foldedFrom: readonly FoldSource[]): Tables {
  const mark = (name: string, one: Table): Table => withDefinition(one, { ...definitionOf(name, one), foldedFrom });
  return Object.fromEntries(Object.entries(tables).map(([name, one]) => [name, mark(name, one)]));
}

/** The only entry of an object. @throws `DefinitionInvalid` if there is not exactly one */
export function onlyEntry<A>(path: string, object: Readonly<Record<string, A>>, expected: string): [string, A] {
  const [entry, another] = Object.entries(object);
  if (entry !== undefined && another === undefined) return entry;
  throw invalid(path, `must be one ${expected}, got ${show(Object.keys(object))}`);
}

export function onlyTable(of: Tables, path = 'of'): readonly [name: string, definition: TableDefinition] {
  const [name, only] = onlyEntry(path, of, 'table by its name in the store, as in { orders }');
  return [name, definitionOf(name, only, `${path}.${name}`)];
}
