import * as t from 'io-ts';
import { bytes, date, table, type Table, type Tables, type TableWriter } from 'memoir';

import type { TestRandom } from '../random/test-random.js';

export type Loose = Record<string, unknown>;

/** The kinds of fields, with few values each, so that rows tie and match. */
const KINDS = {
  int: { codec: t.Int, values: [0, 1, 2, 3, 4] },
  text: { codec: t.string, values: ['', 'a', 'A', 'ab', 'aB', 'b', 'É', 'é', '～', '😀'] },
  flag: { codec: t.boolean, values: [true, false] },
  time: { codec: date, values: [new Date(-1), new Date(0), new Date(5)] },
  big: { codec: t.bigint, values: [-1n, 0n, 2n ** 70n] },
  mixed: { codec: t.union([t.number, t.string]), values: [1, 2, '1', 'a'] },
  float: { codec: t.number, values: [-0, 0, 0.25, 3, 2 ** 70, -(2 ** 70), Infinity, -Infinity] },
  measured: { codec: t.number, values: [0.5, 1, 2, NaN] },
  blob: { codec: bytes, values: [Uint8Array.of(), Uint8Array.of(1), Uint8Array.of(1, 2), Uint8Array.of(250)] },
};
const NO_KEYS = ['measured', 'blob'];

export interface FieldModel {
  /** With a dot for a field of the object `inner`. */
  readonly name: string;
  readonly kind: keyof typeof KINDS;
  readonly nullable?: boolean;
  readonly optional?: boolean;
  readonly isList?: boolean;
}

export interface RelationModel {
  readonly table: string;
  readonly on: Readonly<Record<string, string>>;
  readonly one: boolean;
}

export interface TableModel {
  readonly primaryKey: readonly string[];
  readonly fields: FieldModel[];
  /** The table that each field refers to. */
  readonly references: Record<string, string>;
  readonly stated: Record<string, RelationModel>;
  /** All relations, by the names that the documentation gives them. */
  readonly relations: Record<string, RelationModel>;
}

export type SchemaModel = Readonly<Record<string, TableModel>>;

export const pick = <A>(random: TestRandom, all: readonly A[]): A => all[random.below(all.length)]!;
export const some = <A>(random: TestRandom, most: number, make: () => A): A[] =>
  Array.from({ length: random.below(most + 1) }, make);
export const isKeyField = ({ name, kind, isList }: FieldModel) =>
  !isList && !name.includes('.') && !NO_KEYS.includes(kind);

/** A value of a field, or an element of it. */
export function randomValue(random: TestRandom, { kind, nullable }: FieldModel): unknown {
  return nullable && random.bool(0.2) ? null : pick<unknown>(random, KINDS[kind].values);
}

/** Three tables. `a` has the key `id`; the others may have one of two fields. */
export function randomSchema(random: TestRandom): SchemaModel {
  const kinds = Object.keys(KINDS) as FieldModel['kind'][];
  const schema: Record<string, TableModel> = {};
  for (const name of ['a', 'b', 'c']) {
    const primaryKey = name === 'a' ? ['id'] : pick(random, [['id'], ['id'], ['part', 'id'], ['id', 'part']]);
    const maybe = () => ({ nullable: random.bool(0.3), optional: random.bool(0.3) });
    const fields: FieldModel[] = [
      { name: 'id', kind: 'int' },
      { name: 'part', kind: pick(random, ['int', 'text', 'time'] as const) },
      { name: 'n', kind: 'int', ...maybe() },
      { name: 's', kind: 'text', ...maybe() },
      ...['x', pick(random, ['y', 'not', 'constructor', '$or'])].map((one) => ({
        name: one,
        kind: pick(random, kinds),
        ...maybe(),
      })),
      { name: 'tags', kind: pick(random, ['int', 'text'] as const), isList: true, optional: random.bool(0.3) },
      { name: 'inner.z', kind: pick(random, kinds), ...maybe() },
    ];
    schema[name] = { primaryKey, fields, references: {}, stated: {}, relations: {} };
  }
  for (const name of Object.keys(schema)) addRelations(random, schema, name);
  return schema;
}

function addRelations(random: TestRandom, schema: SchemaModel, name: string): void {
  const { fields, references, stated, relations } = schema[name]!;
  const targets = Object.keys(schema).filter((one) => schema[one]!.primaryKey.length === 1);
  for (const field of ['p', 'q'].slice(random.below(2))) {
    const target = (references[field] = pick(random, targets));
    fields.push({ name: field, kind: 'int', nullable: true, optional: random.bool(0.3) });
    relations[field] = { table: target, on: { [field]: 'id' }, one: true };
    schema[target]!.relations[`${name}By${field.toUpperCase()}`] = { table: name, on: { id: field }, one: false };
  }
  for (const [field, target] of Object.entries(references))
    if (Object.values(references).filter((one) => one === target).length === 1)
      schema[target]!.relations[name] = { table: name, on: { id: field }, one: false };
  const on = pick<Record<string, string>>(random, [
    { n: 'n' },
    { s: 's' },
    { n: 'id' },
    { n: 'n', s: 's' },
    { part: 'part' },
    { id: 'n', n: 'n' },
  ]);
  relations['alike'] = stated['alike'] = { table: pick(random, Object.keys(schema)), on, one: random.bool(0.3) };
}

function codecOf(fields: readonly FieldModel[]): t.Mixed {
  const props = fields.map(({ name, kind, nullable, optional, isList }) => {
    const value: t.Mixed = nullable ? t.union([KINDS[kind].codec, t.null]) : KINDS[kind].codec;
    if (name !== 'inner.z') return { optional, entry: [name, isList ? t.array(value) : value] };
    return { optional, entry: ['inner', t.strict({ z: value })] };
  });
  const part = (optional: boolean) =>
    Object.fromEntries(props.filter((one) => !!one.optional === optional).map(({ entry }) => entry));
  return t.exact(t.intersection([t.type(part(false)), t.partial(part(true))]));
}

/** An index of any form that rows can always be written to. */
export function randomIndex(random: TestRandom, { fields, primaryKey }: TableModel): Loose {
  const sparse = pick(random, [true, 'null']);
  if (random.bool(0.15))
    return { each: 'tags', sparse, lower: fields.some((one) => one.isList && one.kind === 'text') && random.bool(0.3) };
  const on = [...new Set([0, ...some(random, 2, () => 0)].map(() => pick(random, fields.filter(isKeyField))))];
  const names = on.map(({ name }) => name);
  const lower = on.some(({ kind }) => kind === 'text') && random.bool(0.2);
  return {
    on: names,
    lower,
    unique: !lower && primaryKey.every((field) => names.includes(field)) && random.bool(0.5),
    ...((on.some(({ optional }) => optional) || random.bool(0.2)) && { sparse }),
    ...(random.bool(0.05) && { where: (row: Loose) => (row['id'] as number) % 2 === 0 }),
  };
}

/** Defines the tables, each with up to so many random indexes. */
export function randomTables(random: TestRandom, schema: SchemaModel, indexesMax: number): Tables {
  const tables: Record<string, Table> = {};
  for (const [name, model] of Object.entries(schema)) {
    const references = Object.entries(model.references).map(([field, to]) => [
      field,
      { fields: [field], to: () => tables[to], onDelete: 'setNull' },
    ]);
    tables[name] = (table as (codec: unknown, options: unknown) => Table)(codecOf(model.fields), {
      primaryKey: model.primaryKey.length === 1 ? 'id' : model.primaryKey,
      indexes: Object.fromEntries(
        some(random, indexesMax, () => randomIndex(random, model)).map((one, i) => [`index${i}`, one]),
      ),
      references: Object.fromEntries(references),
    });
  }
  return tables;
}

/** The options of `queryOn`. */
export function relationsOf(schema: SchemaModel): { relations?: Record<never, never> } {
  return { relations: Object.fromEntries(Object.entries(schema).map(([name, { stated }]) => [name, stated])) };
}

/** Statements for a transaction, which has the same effect in every store with these rows. */
export function randomWrites(random: TestRandom, schema: SchemaModel, count: number): (tx: object) => void {
  const writes = Array.from({ length: count }, () => {
    const name = pick(random, Object.keys(schema));
    const row: Loose = {};
    for (const field of schema[name]!.fields) {
      if (field.optional && random.bool(0.2)) continue;
      if (field.name === 'inner.z') row['inner'] = { z: randomValue(random, field) };
      else
        row[field.name] = field.isList ? some(random, 3, () => randomValue(random, field)) : randomValue(random, field);
    }
    row['id'] = random.below(12);
    return { name, row, isDelete: random.bool(0.15) };
  });
  return (tx) => {
    const writer = (name: string) => (tx as Record<string, TableWriter<unknown, unknown, unknown>>)[name]!;
    for (const { name, row, isDelete } of writes) {
      const key = schema[name]!.primaryKey.map((field) => row[field]);
      const dangling = Object.entries(schema[name]!.references).filter(
        ([field, to]) => typeof row[field] === 'number' && !writer(to).has(row[field]),
      );
      if (isDelete) writer(name).delete(key.length === 1 ? key[0] : key);
      else writer(name).put({ ...row, ...Object.fromEntries(dangling.map(([field]) => [field, null])) });
    }
  };
}
