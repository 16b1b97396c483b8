import * as t from 'io-ts';

import { invalidDefinition as invalid, show } from '../../../platform/errors.js';
import { rowFields, type RowFields } from '../../../codecs/definitions/row-fields.js';
import { definitionOf, plainTable, type TableDefinition } from '../../../codecs/definitions/table.js';
import type { Declared, Input, PrimaryKey, RowOf, Table, Tables } from '../../../codecs/definitions/table-types.js';
import { codeOf } from '../definition/fold-indexes.js';
import { readyMadeProjection, type FoldParameters } from '../definition/projection.js';
import type { Projection } from '../definition/projection-types.js';
import { addTo, sumOrAverage, type Sum } from '../../../projections/views/exact-sum.js';
import { columns } from './fold-tables.js';
import type { FoldedChange, FoldedTable, FoldTables, IndexesFor, KeyFields, Row } from './fold-tables.js';
import {
  fieldCodec,
  fieldCodecs,
  isExtreme,
  measuredCodecs,
  measureParameters,
  measuresOf,
  NullCount,
} from './measures.js';
import type { AnyMeasure, Measured, Measures, NamedMeasure } from './measures.js';

const StoredSum: t.Type<Sum> = t.union([
  t.number,
  t.strict({ parts: t.readonlyArray(t.number), nan: t.number, up: t.number, down: t.number }),
]);

/** A row of `groupBy`: the fields that define the group, and its measures. */
export type Grouped<R, P, M> = {
  readonly [F in (P extends readonly (infer G)[] ? G : P) & keyof R]: R[F];
} & Measured<R, M>;

export interface GroupByOptions<N extends string, S extends Tables, R, P, M, I> {
  /** The name of the projection and of its table. */
  readonly name: N;
  /** The table to group, by its name in the store. */
  readonly of: S;
  /** The field or fields to group by. */
  readonly by: P;
  /** Includes only rows for which this is true. Must be a pure function of the row. */
  readonly where?: (row: R) => boolean;
  /** The values to compute for each group, by field name. */
  readonly measures: M;
  /** Indexes of the resulting table. */
  readonly indexes?: I;
  readonly version?: number;
}

/**
 * Defines a projection that groups the rows of a table and computes measures for each group, like SQL's `GROUP BY`. A
 * changed row costs a few writes, regardless of the size of its group.
 *
 * @param options the table, the fields to group by, and the measures; see {@link GroupByOptions}
 * @returns the projection, whose table has the same name
 * @throws `DefinitionInvalid` with the path of the invalid option
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { count, groupBy, max, sum } from 'memoir/folds';
 *
 * const orders = table(t.strict({ id: t.string, customer: t.string, cents: t.Int }), { primaryKey: 'id' });
 * const spending = groupBy({
 *   name: 'spending',
 *   of: { orders },
 *   by: 'customer',
 *   measures: { orders: count(), cents: sum('cents'), dearest: max('cents') },
 *   indexes: { byCents: ['cents'] },
 * });
 * const store = createStore({ tables: { orders }, projections: [spending] });
 * store.transact((tx) => tx.orders.insert({ id: 'o1', customer: 'ada', cents: 300 }));
 * store.transact((tx) => tx.orders.insert({ id: 'o2', customer: 'ada', cents: 200 }));
 * console.log(store.now().spending.get('ada')); // { customer: 'ada', orders: 2, cents: 500, dearest: 300 }
 * ```
 */
export function groupBy<
  const N extends string,
  const S extends Tables,
  const P extends KeyFields<R>,
  const M extends Measures<R>,
  const I extends IndexesFor<Grouped<R, P, M>>,
  R = RowOf<S[keyof S]>,
>(
  options: GroupByOptions<N, S, R, P, M, I>,
): Projection<FoldedTable<N, Grouped<R, P, M>, PrimaryKey<Input<R>, P>, Declared<I>>, S> {
  const { name, of, by, where, measures, indexes = {}, version = 1 } = options;
  const [source, definition] = onlyTable(of);
  const groups = new Groups(name, definition, by, measures);
  const included = (where ?? (() => true)) as unknown as (row: Row) => boolean;
  const fold = (tx: FoldTables, { before, after }: FoldedChange): void => {
    if (before !== undefined && included(before)) groups.count(tx, before, -1);
    if (after !== undefined && included(after)) groups.count(tx, after, 1);
  };
  const tables = groups.tables(indexes);
  return readyMadeProjection(
    { name, version, from: 'rows', sources: of, tables, indexes: {}, on: { changes: { [source]: fold } } },
    { ...groups.parameters, details: codeOf(where) },
  );
}

/** The suffix of the table with the row count and the sums of each group. */
const GROUPS = 'groups';

class Groups {
  readonly #name: string;
  readonly #by: readonly string[];
  readonly #isBare: boolean;
  readonly #measures: readonly NamedMeasure[];
  /** The fields with a `min` or `max` measure. */
  readonly #ordered: readonly string[];
  /** The fields with a `sum` or `average` measure. */
  readonly #summed: readonly string[];
  /** Those of them that can be null. */
  readonly #nullable: readonly string[];
  readonly #fields: RowFields;
  readonly #key: readonly string[];

  constructor(name: string, { codec, primaryKey }: TableDefinition, by: unknown, measures: unknown) {
    this.#name = name;
    this.#fields = rowFields(codec);
    this.#isBare = !Array.isArray(by);
    this.#by = this.#isBare ? [by as string] : [...(by as readonly string[])];
    this.#measures = measuresOf(measures, this.#fields);
    const taken = this.#measures.find(([measure]) => this.#by.includes(measure));
    if (taken !== undefined) throw invalid(`measures.${taken[0]}`, 'has the name of a field in `by`. Rename it');
    this.#ordered = this.#fieldsOf(isExtreme);
    this.#summed = this.#fieldsOf(({ measure }) => measure === 'sum' || measure === 'average');
    this.#nullable = this.#summed.filter((field) => fieldCodec('measures', field, this.#fields).is(null));
    this.#key = primaryKey;
  }

  get parameters(): FoldParameters {
    // The columns of the sums are numbered in the order of the measures.
    return measureParameters(this.#measures, this.#fields, { by: this.#by, summed: this.#summed });
  }

  #fieldsOf(matches: (measure: AnyMeasure) => boolean): readonly string[] {
    return [...new Set(this.#measures.flatMap(([, one]) => (matches(one) ? [one.field] : [])))];
  }

  tables(indexes: object): Tables {
    const group = fieldCodecs('by', this.#by, this.#fields);
    const parts = columns('g', this.#by, (field) => group[field]!);
    const key = columns('k', this.#key, (field) => fieldCodec('of', field, this.#fields));
    const rows = t.strict({ ...group, ...measuredCodecs(this.#measures, this.#fields) });
    const nulls = columns('n', this.#nullable, () => NullCount);
    const state = t.strict({ ...parts, rows: t.number, ...columns('s', this.#summed, () => StoredSum), ...nulls });
    const primaryKey = this.#isBare ? this.#by[0] : this.#by;
    const tables: Record<string, Table> = {
      [this.#name]: plainTable(rows, { primaryKey, indexes }),
      [this.#groups]: plainTable(state, { primaryKey: Object.keys(parts) }),
    };
    for (const field of this.#ordered) {
      // All values of the field in order, so that the next minimum is found when the current one is removed.
      const value = fieldCodec('measures', field, this.#fields);
      const order = [...Object.keys(parts), 'value', ...Object.keys(key)];
      tables[this.#valuesOf(field)] = plainTable(t.strict({ ...parts, ...key, value }), { primaryKey: order });
    }
    return tables;
  }

  /** Adds a row to its group, or removes it. */
  count(tx: FoldTables, row: Row, sign: 1 | -1): void {
    const group = this.#by.map((field) => row[field]);
    const parts = columns('g', this.#by, (field) => row[field]);
    for (const field of this.#ordered) {
      const value = row[field];
      const key = this.#key.map((part) => row[part]);
      const ordered = tx[this.#valuesOf(field)]!;
      if (sign < 0) ordered.delete([...group, value, ...key]);
      else if (value !== null) ordered.put({ ...parts, value, ...columns('k', this.#key, (part) => row[part]) });
    }
    const groups = tx[this.#groups]!;
    const previous = groups.get(group);
    const rows = ((previous?.['rows'] ?? 0) as number) + sign;
    if (rows === 0) {
      groups.delete(group);
      tx[this.#name]!.delete(this.#isBare ? group[0] : group);
      return;
    }
    const previousSum = (i: number): Sum => (previous?.[`s${i}`] ?? 0) as Sum;
    const sums = columns('s', this.#summed, (field, i) => addTo(previousSum(i), (row[field] ?? 0) as number, sign));
    for (const [i, field] of this.#nullable.entries()) {
      const nulls = ((previous?.[`n${i}`] ?? 0) as number) + (row[field] === null ? sign : 0);
      if (nulls > 0) sums[`n${i}`] = nulls;
    }
    const state = groups.put({ ...parts, rows, ...sums });
    const fields = this.#by.map((field) => [field, row[field]]);
    const results = this.#measures.map(([measure, one]) => [measure, this.#resultOf(tx, group, state, one)]);
    tx[this.#name]!.put(Object.fromEntries([...fields, ...results]) as Row);
  }

  #resultOf(tx: FoldTables, prefix: readonly unknown[], state: Row, { measure, field }: AnyMeasure): unknown {
    if (measure === 'count') return state['rows'];
    if (measure === 'min') return tx[this.#valuesOf(field)]!.first({ prefix })?.['value'] ?? null;
    if (measure === 'max') return tx[this.#valuesOf(field)]!.last({ prefix })?.['value'] ?? null;
    const i = this.#nullable.indexOf(field);
    const values = (state['rows'] as number) - (i < 0 ? 0 : ((state[`n${i}`] ?? 0) as number));
    return sumOrAverage(measure, state[`s${this.#summed.indexOf(field)}`] as Sum, values);
  }

  get #groups(): string {
    return `${this.#name}.${GROUPS}`;
  }

  #valuesOf(field: string): string {
    return field.startsWith(GROUPS) ? `${this.#groups}.${field}` : `${this.#name}.${field}`;
  }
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
