import { compilePath, compileRead, planRead, type Condition, type Plan, type Read } from 'memoir/internal';

import { fieldsOf, type Row } from '../../data/schema.js';
import { sourcesIn, type Column, type Expression, type Ordering, type Source } from '../statement.js';
import { comparisonOf, conditionOf, isKeyColumn, sidesOf, storedAs, type Sides } from './conditions.js';
import { compile } from './evaluate.js';
import type { Execution } from './execution.js';
import { keyOf } from './values.js';

/** A way to find the rows of a table that go with the current rows of the tables before it. */
export interface Access {
  /** True if it finds rows by equality with those before it. */
  readonly isKeyed: boolean;
  /** Estimates: the rows that are read once, those read for each lookup, and those that a lookup finds. */
  readonly setup: number;
  readonly cost: number;
  readonly rows: number;
  /** The rows meet the table's own conditions. The caller tests those that involve other tables. */
  readonly open: () => () => Iterable<Row>;
}

/** A comparison of a field of the table with a value that is known before the table is read. */
type Probe = Sides & { readonly own: Column };

/** Rows of the first page of a range; each next page is larger by the same factor. */
const PAGE = 8;
/** Steps that a lookup in an index counts for, and the planning of a range. */
const LOOKUP_STEPS = 2;
const PLANNING_STEPS = 10;
/** The share of rows that is assumed to meet conditions which no index can count. */
const SELECTIVITY = 0.1;

/** A table of a `select` with its own conditions. The planner of `memoir/query` picks its indexes. */
export class TableAccess {
  readonly #source: Source;
  readonly #execution: Execution;
  readonly #where: { readonly kind: 'and'; readonly of: readonly Condition[] };
  /** Counts each row that is read. It is left out of estimates. */
  readonly #meter: Condition;
  readonly #plans = new Map<string, Plan>();

  /** @param steps the steps that one row counts for */
  constructor(source: Source, conditions: readonly Expression[], steps: number, execution: Execution) {
    this.#source = source;
    this.#execution = execution;
    this.#where = { kind: 'and', of: conditions.map((condition) => conditionOf(condition, source, execution)) };
    const test = (): boolean => {
      execution.budget.spend(steps, source.place);
      return true;
    };
    this.#meter = { kind: 'custom', test };
  }

  /** @param conditions those that involve this table and earlier ones */
  joinedBy(conditions: readonly Expression[]): Access {
    const source = this.#source;
    const comparisons = conditions.flatMap(sidesOf).filter(({ own, other }) => {
      const sources = sourcesIn(own);
      return sources.size === 1 && sources.has(source) && !sourcesIn(other).has(source);
    });
    const equalities = comparisons.filter(({ operator }) => operator === '=' || operator === 'is');
    const probes = comparisons.filter((sides): sides is Probe => isField(sides.own));
    if (equalities.length > 0)
      return this.#lookup(probes.filter(({ operator }) => operator === '=')) ?? this.#hashed(equalities);
    return this.#range(probes.filter(({ operator }) => operator !== '<>')) ?? this.all(Infinity);
  }

  /** The first rows that meet the table's own conditions. They are read once. */
  all(limit: number): Access {
    const { cost } = this.#plan([]);
    const rows = this.#matches();
    const open = (): (() => readonly Row[]) => {
      let found: readonly Row[] | undefined;
      return () => (found ??= compileRead(this.#read({ limit }))(this.#execution.run) as readonly Row[]);
    };
    return { isKeyed: false, setup: cost, cost: rows, rows, open };
  }

  /** Reads in the order of an index, if one has the first terms of the order. `terms` is how many it has. */
  ordered(orderBy: readonly Ordering[], limit: number): (Access & { readonly terms: number }) | undefined {
    const order = this.#orderOf(orderBy);
    if (order.length === 0) return undefined;
    const read = { order: this.#total(order), limit };
    const plan = planRead(this.#execution.view, { ...this.#read(read), where: this.#where });
    if (plan.kind !== 'scan' || plan.sorted.length === 0) return undefined;
    const rows = this.#matches();
    const open = () => () => this.#pages(this.#read(read), Math.max(PAGE, limit + 1));
    return { isKeyed: false, setup: 0, cost: plan.cost, rows, open, terms: Math.min(order.length, plan.sorted.length) };
  }

  /** Looks up each key in an index. Undefined if there is none. */
  #lookup(equalities: readonly Probe[]): Access | undefined {
    const probes = [...new Map(equalities.map((probe) => [probe.own.path[0]!, probe])).values()];
    const key = probes.map(({ own }) => own.path[0]!);
    const plan = key.length === 0 ? undefined : this.#plan(key);
    if (plan === undefined || plan.kind === 'hash') return undefined;
    const execution = this.#execution;
    const open = (): (() => readonly Row[]) => {
      const read = compileRead(this.#read({ key }));
      const values = probes.map(({ other }) => compile(other, execution));
      // `exists` may need only one of the many rows of a key, so they are not read again for each lookup.
      const frequent = new Map<unknown, readonly Row[]>();
      return () => {
        execution.budget.spend(LOOKUP_STEPS, this.#source.place);
        const parts = probes.map(({ own }, i) => storedAs(own, values[i]!()));
        if (!parts.every((part) => part !== undefined)) return [];
        const found = (frequent.size > 0 ? frequent.get(keyOf(parts)) : undefined) ?? read(execution.run, parts);
        if (found.length > PAGE) frequent.set(keyOf(parts), found);
        return found;
      };
    };
    return { isKeyed: true, setup: 0, cost: LOOKUP_STEPS + plan.cost, rows: plan.rows, open };
  }

  /** Reads the table once, into a hash table. Its keys may be any expressions. */
  #hashed(equalities: readonly Sides[]): Access {
    const execution = this.#execution;
    const source = this.#source;
    const all = this.all(Infinity);
    const keyFrom = (side: 'own' | 'other'): (() => unknown) => {
      const parts = equalities.map((sides) => compile(sides[side], execution));
      return () => {
        const values = parts.map((part) => part());
        return values.some((value, i) => value === null && equalities[i]!.operator === '=') ? undefined : keyOf(values);
      };
    };
    const build = (): ReadonlyMap<unknown, readonly Row[]> => {
      const table = new Map<unknown, Row[]>();
      const ownKey = keyFrom('own');
      for (const row of all.open()()) {
        execution.rows[source.slot] = row;
        const key = ownKey();
        if (key !== undefined && table.get(key)?.push(row) === undefined) table.set(key, [row]);
      }
      return table;
    };
    const open = (): (() => readonly Row[]) => {
      const otherKey = keyFrom('other');
      let table: ReturnType<typeof build> | undefined;
      return () => (table ??= build()).get(otherKey()) ?? [];
    };
    // As along a reference, the smaller table has each key once.
    const others = equalities.flatMap(({ other }) => [...sourcesIn(other)]);
    const rows = all.rows / Math.max(1, Math.min(...[source, ...others].map(execution.sizeOf)));
    return { isKeyed: true, setup: all.setup + all.rows, cost: 1 + rows, rows, open };
  }

  /** Reads a range of an index whose bounds come from earlier tables. Undefined if there is no index. */
  #range(comparisons: readonly Probe[]): Access | undefined {
    const field = comparisons.map(({ own }) => own.path[0]!).find((name) => this.#plan([name]).kind !== 'hash');
    if (field === undefined) return undefined;
    const execution = this.#execution;
    const probes = comparisons.filter(({ own }) => own.path[0] === field);
    const order = this.#total([{ path: [field], descending: false }]);
    const open = (): (() => Iterable<Row>) => {
      const values = probes.map(({ other }) => compile(other, execution));
      return () => {
        const bounds = probes.flatMap(({ own, operator }, i) => comparisonOf(own, operator, values[i]!()) ?? []);
        return this.#pages(this.#read({ order, limit: PAGE }, bounds), PAGE);
      };
    };
    const rows = this.#matches() / 4 ** probes.length;
    return { isKeyed: false, setup: 0, cost: PLANNING_STEPS + rows, rows, open };
  }

  /** Reads page by page, because the caller may need only the first rows. */
  *#pages(read: Read, first: number): Generator<Row> {
    const { run, budget } = this.#execution;
    const readPage = compileRead(read);
    let after: readonly unknown[] | undefined;
    for (let limit = first; ; limit *= PAGE) {
      budget.spend(PLANNING_STEPS, this.#source.place);
      const page = readPage(run, undefined, after, limit) as readonly Row[];
      yield* page;
      if (page.length < limit) return;
      after = read.order!.map(({ path }) => compilePath(path)(page.at(-1)));
    }
  }

  /** The leading terms that `memoir/query` orders as SQL does. */
  #orderOf(orderBy: readonly Ordering[]): NonNullable<Read['order']> {
    const order = [];
    for (const { expression, isDescending, hasNullsFirst } of orderBy) {
      if (!isField(expression) || expression.source !== this.#source || hasNullsFirst === isDescending) break;
      order.push({ path: expression.path, descending: isDescending });
      // It puts missing values before null, so the next term starts again between them.
      if (fieldsOf(this.#source.table.row).some(({ name, optional }) => optional && name === expression.path[0])) break;
    }
    return order;
  }

  #total(order: NonNullable<Read['order']>): NonNullable<Read['order']> {
    const { descending } = order.at(-1)!;
    const rest = this.#source.table.primaryKey.filter((field) => !order.some(({ path }) => path[0] === field));
    return [...order, ...rest.map((field) => ({ path: [field], descending }))];
  }

  /** Estimates the rows that meet the table's own conditions. */
  #matches(): number {
    const { rows } = this.#plan([]);
    const isUncounted = this.#where.of.length > 0 && rows >= this.#execution.sizeOf(this.#source);
    return isUncounted ? rows * SELECTIVITY : rows;
  }

  #read(options: Partial<Read>, bounds: readonly Condition[] = []): Read {
    const where: Condition = { kind: 'and', of: [this.#meter, ...bounds, this.#where] };
    return { table: this.#source.table.name, key: [], where, ...options };
  }

  #plan(key: readonly string[]): Plan {
    const id = JSON.stringify(key);
    let plan = this.#plans.get(id);
    if (plan === undefined)
      this.#plans.set(id, (plan = planRead(this.#execution.view, this.#read({ key, where: this.#where }))));
    return plan;
  }
}

function isField(expression: Expression): expression is Column {
  return isKeyColumn(expression) && expression.path.length === 1;
}
