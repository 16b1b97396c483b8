import type { TestRandom } from '../random/test-random.js';
import { pick, randomValue, some, type FieldModel, type Loose, type SchemaModel } from './random-tables.js';

const escaped = (name: string) => (name.startsWith('$') ? `$${name}` : name);
const isNumeric = ({ kind }: FieldModel) => ['int', 'float', 'measured'].includes(kind);

/** Draws the options of queries on a schema. */
export class RandomQueries {
  constructor(
    readonly random: TestRandom,
    readonly schema: SchemaModel,
  ) {}

  query(): [from: string, options: Loose] {
    const from = pick(this.random, Object.keys(this.schema));
    return [from, this.#options(from, 2, false)];
  }

  /** Counts and extremes under few conditions, as indexes can give them; sometimes those of related rows. */
  totals(): [from: string, options: Loose] {
    const { random } = this;
    const from = pick(random, Object.keys(this.schema));
    const [name, to] = pick(random, Object.entries(this.schema[from]!.relations));
    if (to.one || random.bool(0.7)) return [from, this.#totals(from)];
    return [from, { select: ['id'], with: { [name]: this.#totals(to.table) } }];
  }

  #totals(table: string): Loose {
    const { random } = this;
    const { fields } = this.schema[table]!;
    const few = [pick(random, fields), pick(random, fields)];
    const measure = () => {
      const { name, isList } = pick(random, few);
      return isList || random.bool(0.4) ? 'count' : { [pick(random, ['count', 'min', 'max'])]: name };
    };
    const where = { $and: [this.#where(few, 0), random.bool(0.2) ? this.#where(few, 0) : {}] };
    return { where, measures: { first: measure(), ...(random.bool(0.3) && { second: measure() }) } };
  }

  #options(table: string, depth: number, isOne: boolean): Loose {
    const { random } = this;
    const { fields, relations } = this.schema[table]!;
    const options: Loose = random.bool(isOne ? 0.3 : 0.8) ? { where: this.#where(fields, depth, table) } : {};
    if (!isOne && random.bool(0.25)) return { ...options, ...this.#groups(table) };
    if (random.bool(0.3)) options['select'] = some(random, 3, () => pick(random, fields).name.split('.')[0]);
    const included = some(random, depth, () => pick(random, Object.entries(relations)));
    if (included.length > 0)
      options['with'] = Object.fromEntries(
        included.map(([name, to]) => [name, random.bool(0.2) || this.#options(to.table, depth - 1, to.one)]),
      );
    if (isOne) return options;
    const related = random.bool(0.3) ? [this.#column(table), this.#column(table), this.#count(table)] : [];
    return { ...options, ...this.#paging([...fields.slice(0, related.length > 0 ? 3 : undefined), ...related]) };
  }

  #paging(fields: readonly FieldModel[]): Loose {
    const { random } = this;
    const direction = () => pick(random, ['asc', 'desc']);
    const usual = direction();
    const names = new Set(
      some(random, 3, () => pick(random, fields)).flatMap(({ name, isList }) => (isList ? [] : name)),
    );
    const orderBy = [...names].map((name) => ({ [name]: random.bool(0.8) ? usual : direction() }));
    return {
      orderBy,
      ...(random.bool(0.2) && { offset: pick(random, [0, 1, 2, 6]) }),
      ...(random.bool(0.6) && { limit: pick(random, [0, 1, 1, 2, 2, 3, 5]) }),
    };
  }

  #groups(table: string): Loose {
    const { random } = this;
    const keys = some(random, 2, () => this.#groupKey(table));
    if (random.bool(0.2)) {
      const { name, kind } = this.#column(table, true);
      keys.splice(random.below(3), 0, { source: { each: name }, kind });
    }
    const fields = keys.map(({ kind }, i): FieldModel => ({ name: `key${i}`, kind, nullable: true }));
    const measures: Loose = {};
    for (const [i, column] of some(random, 3, () => this.#column(table)).entries()) {
      const kind = pick(random, [
        'count',
        'countDistinct',
        'min',
        'max',
        ...(isNumeric(column) ? ['sum', 'sum', 'average'] : []),
      ]);
      measures[`measure${i}`] = kind === 'count' && random.bool(0.5) ? kind : { [kind]: column.name };
      fields.push({ name: `measure${i}`, kind: kind.startsWith('m') ? column.kind : 'int', nullable: true });
    }
    if (keys.length === 0) return { measures };
    const groupBy = Object.fromEntries(keys.map(({ source }, i) => [`key${i}`, source]));
    return { groupBy, measures, ...this.#paging(fields), ...(random.bool(0.3) && { having: this.#where(fields, 1) }) };
  }

  #groupKey(table: string): { source: unknown; kind: FieldModel['kind'] } {
    const { name, kind } = this.#column(table);
    if (!['time', 'float', 'mixed'].includes(kind) || this.random.bool(0.3)) return { source: name, kind };
    return { source: { [pick(this.random, ['day', 'week', 'month'])]: name }, kind: 'time' };
  }

  #column(table: string, isList = false): FieldModel {
    const { fields, relations } = this.schema[table]!;
    const [name, relation] = pick(this.random, Object.entries(relations));
    const own = fields.filter((field) => (field.isList ?? false) === isList);
    if (!relation.one || this.random.bool(0.4)) return pick(this.random, own);
    const column = this.#column(relation.table, isList);
    return column.name.split('.').length > 3 ? own[0]! : { ...column, name: `${name}.${column.name}` };
  }

  #count(table: string): FieldModel {
    const [name, relation] = pick(this.random, Object.entries(this.schema[table]!.relations));
    if (!relation.one) return { name: `${name}.$count`, kind: 'int' };
    const [inner, { one }] = pick(this.random, Object.entries(this.schema[relation.table]!.relations));
    return { name: one ? `${name}.id` : `${name}.${inner}.$count`, kind: 'int' };
  }

  /** A field of the row, or of one that joins on primary keys lead to. */
  #joinedField(table: string, depth: number): FieldModel {
    const { fields, relations } = this.schema[table]!;
    const [name, { table: target, on, one }] = pick(this.random, Object.entries(relations));
    const isByKey = one && this.schema[target]!.primaryKey.every((field) => Object.values(on).includes(field));
    if (!isByKey || depth === 0) return pick(this.random, fields);
    const field = this.#joinedField(target, depth - 1);
    return { ...field, name: `${name}.${field.name}`, nullable: !field.isList || field.nullable === true };
  }

  #where(fields: readonly FieldModel[], depth: number, table?: string): Loose {
    const { random } = this;
    const where: Loose = {};
    const drawField = () =>
      table !== undefined && random.bool(0.3) ? this.#joinedField(table, depth) : pick(random, fields);
    for (const field of some(random, 2, drawField))
      where[escaped(field.name)] = field.isList
        ? { [pick(random, ['some', 'some', 'every', 'none'])]: this.#operators(field) }
        : this.#operators(field);
    if (depth === 0 || random.bool(0.5)) return where;
    const inner = () => this.#where(fields, depth - 1, table);
    const operator = pick(random, [
      '$and',
      '$or',
      '$or',
      '$not',
      ...(table === undefined ? [] : ['$has', '$has', '$has', '$hasNo']),
    ]);
    if (!operator.startsWith('$has'))
      return { ...where, [operator]: operator === '$not' ? inner() : some(random, 3, inner) };
    const [name, to] = pick(random, Object.entries(this.schema[table!]!.relations));
    return {
      ...where,
      [operator]: { [name]: random.bool(0.2) || this.#where(this.schema[to.table]!.fields, depth - 1, to.table) },
    };
  }

  #operators(field: FieldModel): unknown {
    const { random } = this;
    const value = () => randomValue(random, field);
    if (random.bool(0.25)) return value();
    const isText = field.kind === 'text';
    const names = [
      'eq',
      'ne',
      'in',
      'in',
      'notIn',
      'lt',
      'lte',
      'gt',
      'gte',
      'missing',
      'not',
      ...(isText ? ['startsWith', 'startsWith', 'endsWith', 'contains'] : []),
    ];
    const operators: Loose = isText && random.bool(0.3) ? { ignoreCase: true } : {};
    for (const name of [pick(random, names), ...some(random, 1, () => pick(random, names))]) {
      if (name === 'in' || name === 'notIn') operators[name] = some(random, 4, value);
      else if (name === 'missing') operators[name] = random.bool(0.4);
      else if (name === 'not') operators[name] = this.#operators(field);
      else operators[name] = name.length > 3 ? (value() ?? '') : value();
    }
    return operators;
  }
}
