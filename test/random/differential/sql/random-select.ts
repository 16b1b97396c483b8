import type { TestRandom } from '../../../support/random/test-random.js';
import { COLUMNS, TABLES, VALUES, type Type } from './random-tables.js';

export interface RandomSelect {
  readonly text: string;
  /** `count` if a limit without an order leaves open which rows are returned. */
  readonly comparedBy: 'order' | 'rows' | 'count';
}

const TYPES: readonly Type[] = ['integer', 'integer', 'integer', 'real', 'bigint', 'text', 'text', 'boolean', 'time'];
const NUMERIC: readonly Type[] = ['integer', 'real', 'bigint', 'boolean'];
const COMPARISONS = ['=', '=', '<>', '!=', '<', '<=', '>', '>=', 'is distinct from', 'is not distinct from'];
const JOINS = ['join', 'inner join', 'left join', 'left join', ','];
const PATTERNS = ['a%', '%b', '_', '%', '', 'A_', '%a%b%', 'é', '__', "%'%", 'a!%', 'a!_%', '%!'];

/** Writes statements that mean the same in memoir and in SQLite. A scope is the aliases that can be used. */
export class SelectWriter {
  readonly #random: TestRandom;
  #aliases = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  select(): RandomSelect {
    const random = this.#random;
    const { from, scope } = this.#from(random.pick([1, 1, 2, 2, 3, 4]), [], 2);
    const { columns, grouping } = random.bool(0.35)
      ? this.#grouped(scope)
      : { columns: this.#plain(scope), grouping: '' };
    const list = columns.map((column, i) => `${column} as c${i}`).join(', ');
    let text = `select ${random.bool(0.2) ? 'distinct ' : ''}${list} ${from}${grouping}`;
    const isOrdered = random.bool(0.6);
    // All columns are terms, so that only equal rows can swap places.
    const terms = columns.map((_, i) => random.pick([`${i + 1}`, `C${i}`]) + this.#direction());
    if (isOrdered) text += ` order by ${terms.join(', ')}`;
    const isLimited = random.bool(isOrdered ? 0.6 : 0.1);
    if (isLimited) text += ` limit ${random.pick([0, 1, 2, 3, 10])}${random.pick(['', '', ' offset 1', ' offset 9'])}`;
    // SQLite reads `2 is distinct from true` as `2 is not true`, which does not compare with 1.
    text = text.replaceAll('distinct from true', 'distinct from 1');
    if (isOrdered) return { text, comparedBy: 'order' };
    return { text, comparedBy: isLimited ? 'count' : 'rows' };
  }

  #direction(): string {
    return this.#random.pick(['', '', ' asc', ' desc', ' desc', ' nulls last', ' desc nulls first']);
  }

  #some<A>(max: number, make: () => A): A[] {
    return Array.from({ length: 1 + this.#random.below(max) }, make);
  }

  #oneOf(...choices: readonly (() => string)[]): string {
    return this.#random.pick(choices)();
  }

  #plain(scope: readonly string[]): readonly string[] {
    return this.#some(4, () => this.#value(this.#random.pick(TYPES), scope, this.#random.pick([0, 0, 2])));
  }

  #grouped(scope: readonly string[]): { readonly columns: readonly string[]; readonly grouping: string } {
    const random = this.#random;
    const key = (): string =>
      this.#oneOf(
        () => this.#column(random.pick(TYPES), scope),
        () => this.#call(random.pick(TYPES), scope, 1),
        () => `${this.#column('integer', scope)} % 2`,
      );
    const keys = random.bool(0.25) ? [] : this.#some(2, key);
    const groupBy = keys.map((one, i) => random.pick([one, `${i + 1}`, `c${i}`])).join(', ');
    const having = random.bool(0.4) ? ` having ${this.#having(scope, keys)}` : '';
    const aggregates = this.#some(3, () => this.#aggregate(random.pick(TYPES), scope));
    return { columns: [...keys, ...aggregates], grouping: (keys.length > 0 ? ` group by ${groupBy}` : '') + having };
  }

  #having(scope: readonly string[], keys: readonly string[]): string {
    const total = this.#aggregate('integer', scope);
    return this.#oneOf(
      () => `${total} ${this.#random.pick(COMPARISONS)} ${this.#literal('integer')}`,
      () => `${total} * 2 > count(*) or ${keys[0] ?? total} is null`,
      () => `case when ${total} > 1 then abs(${total}) else count(*) end > (${this.#scalarSubquery('integer', [])})`,
      () => `${total} in (${this.#subquery('integer', [], 1)})`,
    );
  }

  #aggregate(type: Type, scope: readonly string[]): string {
    const distinct = this.#random.pick(['', '', 'distinct ']);
    const extreme = (): string => `${this.#random.pick(['min', 'max'])}(${this.#column(type, scope)})`;
    if (type !== 'integer' && type !== 'real') return extreme();
    const term = this.#column(type, scope) + this.#random.pick(['', '', ` * ${this.#column('integer', scope)}`]);
    const sum = (): string => `sum(${distinct}${term})`;
    if (type === 'real')
      return this.#oneOf(
        extreme,
        sum,
        () => `avg(${distinct}${term})`,
        () => `avg(${this.#column('integer', scope)})`,
      );
    const count = (): string => `count(${distinct}${this.#column(this.#random.pick(TYPES), scope)})`;
    return this.#oneOf(
      extreme,
      sum,
      count,
      () => 'count(*)',
      () => `sum(${this.#column('boolean', scope)})`,
    );
  }

  /** The clauses `from` and `where`. */
  #from(
    count: number,
    outer: readonly string[],
    depth: number,
  ): { readonly from: string; readonly scope: readonly string[] } {
    const random = this.#random;
    const scope: string[] = [];
    const where: string[] = [];
    let from = 'from';
    for (let i = 0; i < count; i++) {
      const alias = `t${this.#aliases++}`;
      const table = `${random.pick(TABLES)} ${alias}`;
      const earlier = [...scope, ...outer];
      const kind = i === 0 ? '' : random.pick(JOINS);
      const hasOn = i > 0 && kind !== ',';
      const link = earlier.length > 0 && random.bool(0.85) ? [this.#link(alias, earlier)] : [];
      scope.push(alias);
      if (link.length > 0 && random.bool(0.2)) link.push(this.#link(alias, earlier));
      if (hasOn && (link.length === 0 || random.bool(0.3)))
        link.push(this.#condition(random.pick([[alias], scope]), depth - 1));
      from += ` ${kind} ${table}`;
      if (hasOn) from += ` on ${link.join(' and ')}`;
      else where.push(...link);
    }
    if (random.bool(0.6)) where.push(this.#condition([...scope, ...outer], random.below(depth + 1)));
    return { from: where.length === 0 ? from : `${from} where ${where.join(' and ')}`, scope };
  }

  #link(alias: string, earlier: readonly string[]): string {
    const random = this.#random;
    const type = random.pick(TYPES);
    const sides = [
      this.#value(type, [alias], random.pick([0, 0, 0, 1])),
      this.#column(this.#comparable(type), earlier),
    ];
    if (random.bool(0.5)) sides.reverse();
    return `(${sides.join(` ${random.bool(0.7) ? '=' : random.pick(COMPARISONS)} `)})`;
  }

  #comparable(type: Type): Type {
    return NUMERIC.includes(type) && this.#random.bool(0.25) ? this.#random.pick(NUMERIC) : type;
  }

  #subquery(type: Type, outer: readonly string[], depth: number): string {
    const random = this.#random;
    const { from, scope } = this.#from(random.pick([1, 1, 2]), random.bool(0.6) ? outer : [], depth - 1);
    const column = this.#column(type, scope);
    return this.#oneOf(
      () => `select ${column} ${from}`,
      () => `select ${column} ${from}`,
      () => `select ${this.#aggregate(type, scope)} ${from}`,
      () => `select ${column} ${from} group by 1 having count(*) > 1`,
      () => `select ${column} ${from} order by 1${this.#direction()} limit 2`,
    );
  }

  #condition(scope: readonly string[], depth: number): string {
    const random = this.#random;
    const type = random.pick(TYPES);
    const not = random.pick(['', '', 'not ']);
    const inner = (): string => this.#condition(scope, depth - 1);
    const value = this.#value(type, scope, random.pick([0, 0, depth]));
    const other = (): string =>
      random.bool(0.7) ? this.#literal(this.#comparable(type)) : this.#value(this.#comparable(type), scope, depth - 1);
    const simple = [
      () => `${value} ${random.pick(COMPARISONS)} ${other()}`,
      () => `${other()} ${random.pick(COMPARISONS)} ${value}`,
      () => `${value} is ${not}null`,
      () => `${value} ${not}in (${this.#some(4, other).join(', ')})`,
      () => `${value} ${not}between ${other()} and ${other()}`,
      () => `${this.#column('text', scope)} ${not}like ${this.#pattern(scope)}`,
      () => `${not}${this.#column(random.pick(['boolean', 'integer']), scope)}`,
    ];
    const nested = [
      () => `${inner()} or ${not}${inner()}`,
      () => `${inner()} and ${inner()} or ${inner()}`,
      () => `not (${inner()} and ${inner()})`,
      () => `${inner()} is ${not}${random.pick(['true', 'false'])}`,
      () => `${not}exists (${this.#subquery(type, scope, depth)})`,
      () => `${value} ${not}in (${this.#subquery(this.#comparable(type), scope, depth)})`,
    ];
    return `(${this.#oneOf(...(depth > 0 && random.bool(0.7) ? nested : simple))})`;
  }

  #pattern(scope: readonly string[]): string {
    const pattern = this.#random.bool(0.8) ? quoted(this.#random.pick(PATTERNS)) : this.#column('text', scope);
    return pattern + this.#random.pick(['', " escape '!'"]);
  }

  #value(type: Type, scope: readonly string[], depth: number): string {
    const random = this.#random;
    if (depth <= 0) return this.#column(type, scope);
    const operand = (of: Type): string => (random.bool(0.3) ? this.#literal(of) : this.#value(of, scope, depth - 1));
    const operator = (): string => random.pick(['+', '-', '*', '/', '%']);
    if (random.bool(0.2)) return `coalesce(${this.#column(type, scope)}, ${operand(type)})`;
    if (random.bool(0.25)) return this.#choice(type, scope, depth);
    if (random.bool(type === 'text' ? 0.9 : 0.3)) return this.#call(type, scope, depth);
    if (type === 'boolean') return this.#condition(scope, depth - 1);
    if (type === 'bigint') return `(${this.#column(type, scope)} ${operator()} ${this.#column('integer', scope)})`;
    if (type !== 'integer' && type !== 'real') return this.#column(type, scope);
    return this.#oneOf(
      () => `(${operand(type)} ${operator()} ${operand('integer')})`,
      () => `(${operand('integer')} ${operator()} ${operand(type)} ${operator()} ${operand(type)})`,
      () => `(- ${this.#value(type, scope, depth - 1)})`,
    );
  }

  /** The expressions that can have any type. */
  #choice(type: Type, scope: readonly string[], depth: number): string {
    const value = (of = type): string => this.#value(of, scope, depth - 1);
    const operand = (of = type): string => (this.#random.bool(0.4) ? this.#literal(of) : value(of));
    const branches = (test: () => string): string =>
      this.#some(2, () => `when ${test()} then ${value()}`).join(' ') +
      (this.#random.bool(0.7) ? ` else ${operand()}` : '');
    const compared = this.#random.pick(TYPES);
    return this.#oneOf(
      () => `case ${branches(() => this.#condition(scope, depth - 1))} end`,
      () => `case ${value(compared)} ${branches(() => operand(compared))} end`,
      () => `nullif(${value()}, ${operand()})`,
      () => `(${this.#scalarSubquery(type, scope)})`,
    );
  }

  #scalarSubquery(type: Type, outer: readonly string[]): string {
    const { from, scope } = this.#from(1, this.#random.bool(0.7) ? outer : [], 0);
    return this.#oneOf(
      () => `select ${this.#aggregate(type, scope)} ${from}`,
      () => `select ${this.#column(type, scope)} ${from} order by 1${this.#direction()} limit 1`,
    );
  }

  #call(type: Type, scope: readonly string[], depth: number): string {
    const random = this.#random;
    const value = (...types: readonly Type[]): string => this.#value(random.pick(types), scope, depth - 1);
    // SQLite prints more digits of some computed reals.
    const text = (): string => (random.bool(0.5) ? value('text', 'integer') : this.#column(random.pick(TYPES), scope));
    const counts = (max: number): string => this.#some(max, () => this.#column('integer', scope)).join(', ');
    const number = (): string => (random.bool(0.3) ? this.#column('text', scope) : value('integer', 'real', 'boolean'));
    const calls: Partial<Record<Type, readonly (() => string)[]>> = {
      integer: [() => `abs(${value('integer')})`, () => `length(${text()})`, () => `cast(${number()} as integer)`],
      real: [
        () => `abs(${value('real')})`,
        () => `round(${value('real', 'integer')})`,
        () => `round(${value('real')}, ${random.below(4)})`,
        () => `cast(${number()} as real)`,
      ],
      bigint: [() => `abs(${value('bigint')})`],
      text: [
        () => `${text()} || ${text()}`,
        () => `${random.pick(['lower', 'upper'])}(${text()})`,
        () => `substr(${text()}, ${counts(2)})`,
        () => `cast(${text()} as text)`,
        () => `date(${value('time')})`,
      ],
    };
    return this.#oneOf(...(calls[type] ?? [() => value(type)]));
  }

  #column(type: Type, scope: readonly string[]): string {
    const names = Object.entries(COLUMNS).flatMap(([name, has]) => (has === type ? [name] : []));
    const column = `${this.#random.pick(scope)}.${this.#random.pick(names)}`;
    return this.#random.bool(0.1) ? column.toUpperCase() : column;
  }

  #literal(type: Type): string {
    if (this.#random.bool(0.07)) return 'null';
    const value = this.#random.pick<(typeof VALUES)[Type][number]>(VALUES[type]);
    if (value instanceof Date) return quoted(value.toISOString());
    if (typeof value === 'string') return quoted(value);
    return type === 'real' ? Number(value).toFixed(2) : String(value);
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
