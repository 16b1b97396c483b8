import { fromEnumValue } from '../shapes/enum-value.js';
import { ValueError } from '../bytes/value-error.js';
import { branchesByJsonType, jsonType } from './json-types.js';
import { namedShapes, type NamedShapes } from '../shapes/named-shapes.js';
import { recordReader } from './record-reader.js';
import { setOwn, toSmallInteger } from '../values/plain-data.js';
import {
  unexpectedJson,
  readBigint,
  readBytes,
  readNumber,
  plainFromJson,
  readString,
  readDate,
} from '../values/plain-json.js';
import type { EnumShape, RecordShape, ScalarShape, Shape, TupleShape, UnionShape } from '../shapes/shape.js';

/** Reads a value from the result of `JSON.parse`. @throws `ValueError` `Damaged` */
export type FromJson = (json: unknown) => unknown;

/** Compiles a reader for the JSON of a shape. */
export function jsonReader(shape: Shape): FromJson {
  return new Readers(namedShapes(shape)).of(shape);
}

/** Compiles the readers of nested shapes; that of each named shape only once. */
class Readers {
  readonly #names: NamedShapes;
  readonly #named = new Map<string, FromJson>();

  constructor(names: NamedShapes) {
    this.#names = names;
  }

  of(shape: Shape): FromJson {
    if (shape.kind !== 'ref' && !('name' in shape)) return this.#compile(shape);
    const { name } = shape;
    const known = this.#named.get(name);
    if (known !== undefined) return known;
    // Registered before it is compiled, for recursive shapes.
    let result: FromJson = plainFromJson;
    this.#named.set(name, (json) => result(json));
    result = this.#compile(this.#names.get(name)!);
    this.#named.set(name, result);
    return result;
  }

  #compile(shape: Exclude<Shape, { readonly kind: 'ref' }>): FromJson {
    switch (shape.kind) {
      case 'enum':
        return enumReader(shape);
      case 'list':
        return listReader(this.of(shape.item));
      case 'map':
        return mapReader(this.of(shape.item));
      case 'record':
        return this.#record(shape);
      case 'tuple':
        return this.#tuple(shape);
      case 'union':
        return this.#union(shape);
      default:
        return SCALARS[shape.kind];
    }
  }

  #record({ fields }: RecordShape): FromJson {
    const read = recordReader(fields.map(({ name, shape, optional }) => ({ name, optional, read: this.of(shape) })));
    return (json) => read(objectOf(json));
  }

  #tuple({ items }: TupleShape): FromJson {
    const readers = items.map((item) => this.of(item));
    return (json) => {
      const list = listOf(json);
      if (list.length !== readers.length)
        throw new ValueError('Damaged', `has ${list.length} items, not ${readers.length}`);
      return readers.map((read, i) => read(list[i]));
    };
  }

  #union(shape: UnionShape): FromJson {
    const readers = shape.branches.map((branch) => this.of(branch));
    const byKind = branchesByJsonType(shape, this.#names);
    const none = shape.branches.findIndex((branch) => branch.kind === 'null');
    const locate = (json: unknown): readonly [index: number, json: unknown] => {
      if (byKind !== undefined) return [byKind.get(jsonType(json)) ?? -1, json];
      if (json === null) return [none, json];
      const list = listOf(json);
      return [list.length === 2 && typeof list[0] === 'number' ? list[0] : -1, list[1]];
    };
    return (json) => {
      const [index, item] = locate(json);
      const read = readers[index];
      if (read === undefined) throw unexpectedJson('a branch of a union', json);
      return read(item);
    };
  }
}

const SCALARS: Readonly<Record<ScalarShape['kind'], FromJson>> = {
  string: readString,
  boolean: readBoolean,
  null: readNull,
  int: readInt,
  number: readNumber,
  bigint: readBigint,
  date: readDate,
  bytes: readBytes,
  plain: (json) => plainFromJson(json),
};

function readBoolean(json: unknown): boolean {
  if (typeof json !== 'boolean') throw unexpectedJson('a boolean', json);
  return json;
}

function readNull(json: unknown): null {
  if (json !== null) throw unexpectedJson('null', json);
  return json;
}

function readInt(json: unknown): number {
  if (!Number.isInteger(json) || Object.is(json, -0)) throw unexpectedJson('an integer', json);
  return toSmallInteger(json as number);
}

function enumReader({ values }: EnumShape): FromJson {
  const known = new Map<unknown, unknown>();
  const bigints = new Map<unknown, unknown>();
  for (const value of values) {
    if (typeof value === 'object') bigints.set(value.bigint, fromEnumValue(value));
    else known.set(value, value);
  }
  return (json) => {
    const value =
      typeof json === 'object' && json !== null
        ? bigints.get((json as { readonly $bigint?: unknown }).$bigint)
        : known.get(json);
    if (value === undefined) throw unexpectedJson('a literal', json);
    return value;
  };
}

function listReader(read: FromJson): FromJson {
  return (json) => listOf(json).map((item) => read(item));
}

function mapReader(read: FromJson): FromJson {
  return (json) => {
    const data = objectOf(json);
    const result: Record<string, unknown> = {};
    for (const name of Object.keys(data)) setOwn(result, readString(name), read(data[name]));
    return result;
  };
}

function listOf(json: unknown): readonly unknown[] {
  if (!Array.isArray(json)) throw unexpectedJson('a list', json);
  return json;
}

function objectOf(json: unknown): Readonly<Record<string, unknown>> {
  if (jsonType(json) !== 'object') throw unexpectedJson('an object', json);
  return json as Readonly<Record<string, unknown>>;
}
