// The ways to read one table of a `select`: all its rows, a lookup or a range in an index, a hash table, or the order
// of an index. The planner of `memoir/query` chooses the index for each read.
//
// Callers must:
// - give the constructor only conditions that read this table alone, and no outer reference. Their result is then the
//   same during the whole statement, so rows that are read once can be kept.
// - make the rows of the earlier tables current before they call a scan.
// - test the join conditions on each row of a scan. A path uses those that it can, so it may return more rows.
// - make each row current after they receive it. Reading overwrites the current row of this table, but of no other
//   table of the `select`.
//
// They can rely on:
// - A scan returns every row that meets the table's own conditions and the join conditions, once, unless the path has a
//   limit. It returns no row that fails the table's own conditions.
// - Creating and compiling a path reads no rows and spends nothing. A scan spends for each row that it reads.
import { compilePath, compileRead, planRead, type Condition, type Plan, type Read } from 'memoir/internal';

import { fieldsOf, type Row } from '../../data/schema.js';
import { sourcesIn, type Column, type Expression, type SortKey, type Source } from '../statement.js';
import {
  bothDirections,
  isIndexable,
  toStored,
  translateComparison,
  translateCondition,
  type Comparison,
} from './conditions.js';
import { compile } from './evaluate.js';
import type { Execution } from './execution.js';
import { compileHashJoin } from './hash-join.js';
import { keyOf } from './values.js';

/** Returns the rows of a table that may go with the current rows of the earlier tables. */
export type Scan = () => Iterable<Row>;

/** One way to read a table. Its numbers are estimates, and costs are in rows that are read. */
export interface AccessPath {
  /** True if it finds rows by equality with values of the earlier tables. */
  readonly isKeyed: boolean;
  /** The cost that is paid once, before the first scan. */
  readonly startupCost: number;
  readonly costPerScan: number;
  readonly rowsPerScan: number;
  /** Most paths are only compared by cost. This is called for the one that is chosen. */
  readonly compile: () => Scan;
}

export interface OrderedPath extends AccessPath {
  /** The number of leading sort keys that its rows are sorted by. */
  readonly presortedKeys: number;
}

/** A join condition that an index may serve: a field of this table, compared with a value of the earlier tables. */
type FieldComparison = Comparison & { readonly left: Column };

type Order = NonNullable<Read['order']>;

/** Rows of the first page of a range, and the factor by which each next page is larger. */
const FIRST_PAGE_ROWS = 8;
const PAGE_GROWTH = 8;
/** The result of a lookup is cached if it has more rows than this. */
const MAX_UNCACHED_ROWS = 8;
/** Steps that a lookup in an index counts for, and the start of a page. */
const LOOKUP_STEPS = 2;
const PAGE_STEPS = 10;
/** The share of rows that is assumed to meet conditions which no index can count, and to be within one bound. */
const DEFAULT_SELECTIVITY = 0.1;
const BOUND_SELECTIVITY = 0.25;

export class TableAccess {
  readonly #source: Source;
  readonly #execution: Execution;
  readonly #ownConditions: readonly Condition[];
  /** A condition that always holds, and spends for the row that it is tested on. Estimates leave it out. */
  readonly #meter: Condition;
  /** The plans for lookups, by their fields as JSON. Each order of the join asks for them again. */
  readonly #plans = new Map<string, Plan>();

  constructor(source: Source, ownConditions: readonly Expression[], stepsPerRow: number, execution: Execution) {
    this.#source = source;
    this.#execution = execution;
    this.#ownConditions = ownConditions.map((condition) => translateCondition(condition, source, execution));
    const spendForRow = (): boolean => {
      execution.budget.spend(stepsPerRow, source.place);
      return true;
    };
    this.#meter = { kind: 'custom', test: spendForRow };
  }

  /** The best path for conditions that read this table, and earlier tables or outer references. */
  joinPath(joinConditions: readonly Expression[]): AccessPath {
    const comparisons = joinConditions.flatMap(bothDirections).filter((one) => this.#hasTableOnLeftOnly(one));
    const onFields = comparisons.filter((comparison): comparison is FieldComparison => isField(comparison.left));
    const equalities = comparisons.filter(({ operator }) => operator === '=' || operator === 'is');
    if (equalities.length > 0) {
      // A lookup finds nothing for null, so it cannot serve `is`.
      const keys = onFields.filter(({ operator }) => operator === '=');
      return this.#lookupPath(keys) ?? this.#hashPath(equalities);
    }
    const bounds = onFields.filter(({ operator }) => operator !== '<>');
    return this.#rangePath(bounds) ?? this.materializedPath(Infinity);
  }

  /** Reads the rows that meet the table's own conditions once, up to a limit, and keeps them for the next scans. */
  materializedPath(limit: number): AccessPath {
    const rows = this.#estimateMatchingRows();
    return {
      isKeyed: false,
      startupCost: this.#planLookup([]).cost,
      costPerScan: rows,
      rowsPerScan: rows,
      compile: () => {
        let kept: readonly Row[] | undefined;
        return () => {
          kept ??= compileRead(this.#meteredRead({ limit }))(this.#execution.run);
          return kept;
        };
      },
    };
  }

  /**
   * Reads in the order of an index. Undefined if no index has the first sort key.
   *
   * @param expectedRows how many rows the caller probably needs; it may read more
   */
  orderedPath(orderBy: readonly SortKey[], expectedRows: number): OrderedPath | undefined {
    const leadingOrder = this.#translateOrder(orderBy);
    if (leadingOrder.length === 0) return undefined;
    const options = { order: this.#withPrimaryKey(leadingOrder), limit: expectedRows };
    const plan = this.#plan(options);
    if (plan.kind !== 'scan' || plan.sorted.length === 0) return undefined;
    // The sort needs one more row to see that no further row ties with the last one.
    const firstPageRows = Math.max(FIRST_PAGE_ROWS, expectedRows + 1);
    const scan: Scan = () => this.#readPages(this.#meteredRead(options), firstPageRows);
    return {
      isKeyed: false,
      startupCost: 0,
      costPerScan: plan.cost,
      rowsPerScan: this.#estimateMatchingRows(),
      presortedKeys: Math.min(leadingOrder.length, plan.sorted.length),
      compile: () => scan,
    };
  }

  /** Looks up the values of the earlier tables in an index. Undefined if there is no index. */
  #lookupPath(equalities: readonly FieldComparison[]): AccessPath | undefined {
    // A key has one value for each field. The caller tests the other equalities.
    const byField = new Map(equalities.map((equality) => [fieldOf(equality), equality]));
    const fields = [...byField.keys()];
    if (fields.length === 0 || !this.#hasIndexOn(fields)) return undefined;
    const plan = this.#planLookup(fields);
    return {
      isKeyed: true,
      startupCost: 0,
      costPerScan: LOOKUP_STEPS + plan.cost,
      rowsPerScan: plan.rows,
      compile: () => this.#compileLookup([...byField.values()]),
    };
  }

  #compileLookup(equalities: readonly FieldComparison[]): Scan {
    const execution = this.#execution;
    const findRows = compileRead(this.#meteredRead({ key: equalities.map(fieldOf) }));
    const values = equalities.map(({ right }) => compile(right, execution));
    // `exists` may need only one of the many rows of a key. Reading all of them for each lookup would be quadratic.
    const cache = new Map<unknown, readonly Row[]>();
    return () => {
      execution.budget.spend(LOOKUP_STEPS, this.#source.place);
      const key = equalities.map(({ left }, i) => toStored(left, values[i]!()));
      if (!key.every((part) => part !== undefined)) return [];
      const cached = cache.size === 0 ? undefined : cache.get(keyOf(key));
      if (cached !== undefined) return cached;
      const rows = findRows(execution.run, key);
      if (rows.length > MAX_UNCACHED_ROWS) cache.set(keyOf(key), rows);
      return rows;
    };
  }

  /** Reads the table once, into a hash table. */
  #hashPath(equalities: readonly Comparison[]): AccessPath {
    const execution = this.#execution;
    const input = this.materializedPath(Infinity);
    // The estimate assumes a foreign key: there are as many distinct keys as the smallest table has rows.
    const sources = [this.#source, ...equalities.flatMap(({ right }) => [...sourcesIn(right)])];
    const distinctKeys = Math.max(1, Math.min(...sources.map(execution.sizeOf)));
    const rowsPerKey = input.rowsPerScan / distinctKeys;
    return {
      isKeyed: true,
      startupCost: input.startupCost + input.rowsPerScan,
      costPerScan: 1 + rowsPerKey,
      rowsPerScan: rowsPerKey,
      compile: () => compileHashJoin(this.#source, input.compile(), equalities, execution),
    };
  }

  /** Reads a range of an index whose bounds come from the earlier tables. Undefined if there is no index. */
  #rangePath(comparisons: readonly FieldComparison[]): AccessPath | undefined {
    const field = comparisons.map(fieldOf).find((name) => this.#hasIndexOn([name]));
    if (field === undefined) return undefined;
    const bounds = comparisons.filter((comparison) => fieldOf(comparison) === field);
    const rows = this.#estimateMatchingRows() * BOUND_SELECTIVITY ** bounds.length;
    return {
      isKeyed: false,
      startupCost: 0,
      costPerScan: PAGE_STEPS + rows,
      rowsPerScan: rows,
      compile: () => this.#compileRange(field, bounds),
    };
  }

  #compileRange(field: string, bounds: readonly FieldComparison[]): Scan {
    const options = { order: this.#withPrimaryKey([{ path: [field], descending: false }]), limit: FIRST_PAGE_ROWS };
    const values = bounds.map(({ right }) => compile(right, this.#execution));
    return () => {
      // A bound without a translation is left out, which only widens the range.
      const range = bounds.flatMap(({ left, operator }, i) => translateComparison(left, operator, values[i]!()) ?? []);
      return this.#readPages(this.#meteredRead(options, range), FIRST_PAGE_ROWS);
    };
  }

  /** Reads page by page, because the caller may need only the first rows. The read must have a total order. */
  *#readPages(read: Read, firstPageRows: number): Generator<Row> {
    const { run, budget } = this.#execution;
    const findRows = compileRead(read);
    let after: readonly unknown[] | undefined;
    for (let limit = firstPageRows; ; limit *= PAGE_GROWTH) {
      budget.spend(PAGE_STEPS, this.#source.place);
      const page = findRows(run, undefined, after, limit);
      yield* page;
      if (page.length < limit) return;
      after = read.order!.map(({ path }) => compilePath(path)(page.at(-1)));
    }
  }

  /** True if the left operand reads this table and nothing else, and the right one does not read it. */
  #hasTableOnLeftOnly({ left, right }: Comparison): boolean {
    const leftSources = sourcesIn(left);
    return leftSources.size === 1 && leftSources.has(this.#source) && !sourcesIn(right).has(this.#source);
  }

  /** The leading sort keys that `memoir/query` orders as SQL does. */
  #translateOrder(orderBy: readonly SortKey[]): Order {
    const order = [];
    for (const { expression, isDescending, hasNullsFirst } of orderBy) {
      if (!isField(expression) || expression.source !== this.#source) break;
      // In `memoir/query`, null is always the smallest value.
      const isNullSmallest = isDescending ? !hasNullsFirst : hasNullsFirst;
      if (!isNullSmallest) break;
      order.push({ path: expression.path, descending: isDescending });
      // `memoir/query` puts missing values before null. In SQL they tie, but are not sorted by the next key here.
      if (this.#isOptional(expression.path[0]!)) break;
    }
    return order;
  }

  #isOptional(field: string): boolean {
    return fieldsOf(this.#source.table.row).some(({ name, optional }) => name === field && optional);
  }

  /** Makes an order total, so that a page can start after the last row of the previous one. */
  #withPrimaryKey(order: Order): Order {
    const { descending } = order.at(-1)!;
    const missing = this.#source.table.primaryKey.filter((field) => !order.some(({ path }) => path[0] === field));
    return [...order, ...missing.map((field) => ({ path: [field], descending }))];
  }

  /** Estimates the rows that meet the table's own conditions. */
  #estimateMatchingRows(): number {
    const { rows } = this.#planLookup([]);
    // The planner counts the entries of an index. If it expects the whole table, no index has narrowed the conditions.
    const needsGuess = this.#ownConditions.length > 0 && rows >= this.#execution.sizeOf(this.#source);
    return needsGuess ? rows * DEFAULT_SELECTIVITY : rows;
  }

  /** The planner answers with a hash table if no index serves the lookup. */
  #hasIndexOn(fields: readonly string[]): boolean {
    return this.#planLookup(fields).kind !== 'hash';
  }

  /** The plan to find rows by the values of some fields. Without fields, it finds all that meet the own conditions. */
  #planLookup(fields: readonly string[]): Plan {
    const id = JSON.stringify(fields);
    const plan = this.#plans.get(id) ?? this.#plan({ key: fields });
    this.#plans.set(id, plan);
    return plan;
  }

  #plan(options: Partial<Read>): Plan {
    return planRead(this.#execution.view, this.#read(this.#ownConditions, options));
  }

  /** The meter is the first condition, so it also counts the rows that the others reject. */
  #meteredRead(options: Partial<Read>, range: readonly Condition[] = []): Read {
    return this.#read([this.#meter, ...range, ...this.#ownConditions], options);
  }

  #read(conditions: readonly Condition[], options: Partial<Read>): Read {
    return { table: this.#source.table.name, key: [], where: { kind: 'and', of: conditions }, ...options };
  }
}

/** True for a column that can be a part of an index: not a field within an object. */
function isField(expression: Expression): expression is Column {
  return isIndexable(expression) && expression.path.length === 1;
}

function fieldOf({ left }: FieldComparison): string {
  return left.path[0]!;
}
