// Evaluates the options of a query as the documentation describes them, by nested loops over all rows. It shares no
// code with memoir.

import type { Loose, RelationModel, SchemaModel } from './random-tables.js';

interface Options {
  readonly where?: Loose;
  readonly select?: readonly string[];
  readonly with?: Readonly<Record<string, true | Options>>;
  readonly groupBy?: Readonly<Record<string, string | Record<string, string>>>;
  readonly measures?: Readonly<Record<string, 'count' | Record<string, string>>>;
  readonly having?: Loose;
  readonly orderBy?: readonly Record<string, string>[];
  readonly offset?: number;
  readonly limit?: number;
}

const isObject = (value: unknown): value is Loose =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
const read = (row: unknown, name: string): unknown =>
  name
    .split('.')
    .reduce<unknown>((value, step) => (isObject(value) && Object.hasOwn(value, step) ? value[step] : undefined), row);

/** The rank of a value's type, followed by what orders the values of that type. */
function sortKey(value: unknown): (number | bigint)[] {
  if (value === undefined) return [0];
  if (value === null) return [1];
  if (typeof value === 'boolean') return [2, Number(value)];
  if (typeof value === 'number') return Number.isNaN(value) ? [4] : [3, value];
  if (typeof value === 'bigint') return [5, value];
  if (value instanceof Date) return [6, value.getTime()];
  return typeof value === 'string'
    ? [7, ...[...value].map((one) => one.codePointAt(0)!)]
    : [8, ...(value as Uint8Array)];
}

function compare(a: unknown, b: unknown): number {
  if (a === b) return 0;
  if (Number.isInteger(a) && Number.isInteger(b)) return (a as number) - (b as number);
  const [x, y] = [sortKey(a), sortKey(b)];
  for (let i = 0; i < x.length && i < y.length; i++) if (x[i] !== y[i]) return x[i]! < y[i]! ? -1 : 1;
  return x.length - y.length;
}

const equal = (a: unknown, b: unknown) => compare(a, b) === 0;
const isValue = (value: unknown): boolean => value !== null && value !== undefined;

/** @param absent what a missing value counts as */
function fieldHolds(stored: unknown, asked: unknown, inherited: unknown = false, absent?: null): boolean {
  const condition = isObject(asked) ? asked : { eq: asked };
  const ignoresCase = condition['ignoreCase'] ?? inherited;
  const fold = (one: unknown) => (ignoresCase === true && typeof one === 'string' ? one.toLowerCase() : one);
  const value = fold(stored === undefined ? absent : stored);
  const ordered = (to: unknown) =>
    isValue(value) && !Number.isNaN(value) && sortKey(value)[0] === sortKey(to)[0] ? compare(value, fold(to)) : NaN;
  const elements: unknown[] = Array.isArray(value) ? value : [];
  const operators: Record<string, (given: unknown) => boolean> = {
    eq: (given) => equal(value, fold(given)),
    ne: (given) => !equal(value, fold(given)),
    in: (given) => (given as unknown[]).some((one) => equal(value, fold(one))),
    notIn: (given) => !operators['in']!(given),
    lt: (given) => ordered(given) < 0,
    lte: (given) => ordered(given) <= 0,
    gt: (given) => ordered(given) > 0,
    gte: (given) => ordered(given) >= 0,
    startsWith: (given) => typeof value === 'string' && value.startsWith(fold(given) as string),
    endsWith: (given) => typeof value === 'string' && value.endsWith(fold(given) as string),
    contains: (given) => typeof value === 'string' && value.includes(fold(given) as string),
    ignoreCase: () => true,
    missing: (given) => (stored === undefined) === given,
    not: (given) => !fieldHolds(stored, given, ignoresCase, absent),
    some: (given) => elements.some((one) => fieldHolds(one, given, ignoresCase)),
    every: (given) => elements.every((one) => fieldHolds(one, given, ignoresCase)),
    none: (given) => !elements.some((one) => fieldHolds(one, given, ignoresCase)),
  };
  return Object.entries(condition).every(([name, given]) => operators[name]!(given));
}

/** Exact for multiples of a quarter. */
function sum(values: number[]): number {
  const special = values.filter((value) => !Number.isFinite(value));
  if (special.length > 0) return special.reduce((a, b) => a + b);
  return Number(values.reduce((total, value) => total + BigInt(value * 4), 0n)) / 4;
}

function measure(kind: string, all: unknown[]): unknown {
  const values = all.filter(isValue).sort(compare);
  if (kind === 'count') return values.length;
  if (kind === 'countDistinct') return values.filter((value, i) => i === 0 || !equal(value, values[i - 1])).length;
  if (values.length === 0) return null;
  if (kind === 'min' || kind === 'max') return values.at(kind === 'min' ? 0 : -1);
  return sum(values as number[]) / (kind === 'sum' ? 1 : values.length);
}

/** The random tables have no strings that are times. */
function period(kind: string, value: unknown): Date | null {
  const date = new Date(typeof value === 'number' || value instanceof Date ? value : NaN);
  if (Number.isNaN(date.getTime())) return null;
  date.setUTCHours(0, 0, 0, 0);
  if (kind === 'month') date.setUTCDate(1);
  if (kind === 'week') while (date.getUTCDay() !== 1) date.setUTCDate(date.getUTCDate() - 1);
  return date;
}

function arrange(
  rows: Loose[],
  { orderBy = [], offset, limit }: Options,
  unique: readonly string[],
  valueOf: (row: Loose, name: string) => unknown = read,
): Loose[] {
  const terms: [string, string][] = [orderBy].flat().flatMap((one) => Object.entries<string>(one));
  const last = terms.at(-1)?.[1] ?? 'asc';
  terms.push(...unique.map((name): [string, string] => [name, last]));
  const order = (a: Loose, b: Loose) =>
    terms
      .map(([name, direction]) => compare(valueOf(a, name), valueOf(b, name)) * (direction === 'asc' ? 1 : -1))
      .find((one) => one !== 0) ?? 0;
  return rows.toSorted(order).slice(offset).slice(0, limit);
}

/** The result of a query on the rows of a view. */
export function naiveQuery(schema: SchemaModel, view: object, from: string, query: Loose = {}): unknown {
  const all = Object.fromEntries(
    Object.keys(schema).map((name): [string, Loose[]] => [
      name,
      [...(view as Record<string, { scan(): Iterable<Loose> }>)[name]!.scan()],
    ]),
  );

  const known = new Map<RelationModel, Map<Loose, Loose[]>>();

  function related(row: Loose, relation: RelationModel): Loose[] {
    const byRow = known.get(relation) ?? known.set(relation, new Map()).get(relation)!;
    return byRow.get(row) ?? byRow.set(row, search(row, relation)).get(row)!;
  }

  function search(row: Loose, { table, on }: RelationModel): Loose[] {
    const joins = (own: unknown, other: unknown) => isValue(own) && !Number.isNaN(own) && equal(own, other);
    return all[table]!.filter((other) => Object.entries(on).every(([a, b]) => joins(row[a], other[b])));
  }

  function holds(table: string, row: Loose, where: Loose = {}): boolean {
    const has = ([name, inner]: [string, unknown]) => {
      const relation = schema[table]!.relations[name]!;
      return related(row, relation).some((other) => inner === true || holds(relation.table, other, inner as Loose));
    };
    return Object.entries(where).every(([name, given]) => {
      if (name === '$and') return (given as Loose[]).every((one) => holds(table, row, one));
      if (name === '$or') return (given as Loose[]).some((one) => holds(table, row, one));
      if (name === '$not') return !holds(table, row, given as Loose);
      if (name === '$has') return Object.entries(given as Loose).every(has);
      if (name === '$hasNo') return !Object.entries(given as Loose).some(has);
      if (isRelated(table, name)) return fieldHolds(follow(table, row, name), given, false, null);
      return fieldHolds(read(row, name.replace(/^\$/, '')), given);
    });
  }

  function isRelated(table: string, name: string): boolean {
    return name.includes('.') && Object.hasOwn(schema[table]!.relations, name.split('.')[0]!);
  }

  function follow(table: string, row: Loose | undefined, name: string): unknown {
    if (!isRelated(table, name)) return read(row, name);
    const [first, ...rest] = name.split('.');
    const relation = schema[table]!.relations[first!]!;
    const rows = row === undefined ? [] : related(row, relation);
    return rest[0] === '$count' ? rows.length : follow(relation.table, rows[0], rest.join('.'));
  }

  function column(table: string, row: Loose, name: string): unknown {
    const value = follow(table, row, name);
    return value === 0 ? 0 : (value ?? null);
  }

  /** The values that a row has for one key of its groups. */
  function keyValues(table: string, row: Loose, source: string | Record<string, string>): unknown[] {
    if (typeof source === 'string') return [column(table, row, source)];
    const [kind, field] = Object.entries(source)[0]!;
    const value = column(table, row, field);
    return kind === 'each' ? [...new Set(value as unknown[] | null)] : [period(kind, value)];
  }

  function groups(table: string, rows: Loose[], options: Options): unknown {
    const { groupBy, measures = {} } = options;
    const measured = (members: Loose[]) =>
      Object.entries(measures).map(([name, one]) => {
        if (one === 'count') return [name, members.length];
        const [kind, field] = Object.entries<string>(one)[0]!;
        return [
          name,
          measure(
            kind,
            members.map((row) => column(table, row, field)),
          ),
        ];
      });
    if (groupBy === undefined) return Object.fromEntries(measured(rows));
    const found: { key: [string, unknown][]; members: Loose[] }[] = [];
    for (const row of rows) {
      let keys: [string, unknown][][] = [[]];
      for (const [name, source] of Object.entries(groupBy))
        keys = keys.flatMap((key) => keyValues(table, row, source).map((value): typeof key => [...key, [name, value]]));
      for (const key of keys) {
        const group = found.find((one) => one.key.every(([, value], i) => equal(value, key[i]![1])));
        if (group === undefined) found.push({ key, members: [row] });
        else group.members.push(row);
      }
    }
    const results = found.map(({ key, members }) => Object.fromEntries([...key, ...measured(members)]));
    return arrange(
      results.filter((row) => holds(table, row, options.having)),
      options,
      Object.keys(groupBy),
    );
  }

  function select(table: string, candidates: Loose[], options: Options): unknown {
    const rows = candidates.filter((row) => holds(table, row, options.where));
    if ('groupBy' in options || 'measures' in options) return groups(table, rows, options);
    const valueOf = (row: Loose, name: string) => (isRelated(table, name) ? column(table, row, name) : read(row, name));
    return arrange(rows, options, schema[table]!.primaryKey, valueOf).map((row) => {
      const result = Object.fromEntries(Object.entries(row).filter(([name]) => options.select?.includes(name) ?? true));
      for (const [name, inner] of Object.entries(options.with ?? {})) {
        const relation = schema[table]!.relations[name]!;
        const found = select(relation.table, related(row, relation), inner === true ? {} : inner);
        result[name] = relation.one ? ((found as Loose[])[0] ?? null) : found;
      }
      return result;
    });
  }

  return select(from, all[from]!, query);
}
