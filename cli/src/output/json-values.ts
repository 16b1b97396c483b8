import { DEPTH_MAX, namedShapes } from 'memoir/internal';

import type { FieldShape, Row, Shape } from '../data/schema.js';
import { keepsItsDigits, LongNumber } from './exact-numbers.js';
import { isDay } from '../options/time.js';

// Rows as JSON that people and other programs understand: dates as ISO strings, bytes as base64url, bigints as strings
// of digits. The shape of a value tells them from other strings. Where it cannot, in plain data and in unions such as
// "a date or a string", they are written as { "$date": … }, { "$bytes": … }, { "$bigint": … } and { "$number": … }.

/** A value that does not fit its shape; `path` leads to it. */
export class ValueProblem extends Error {
  readonly path: string;
  /** The options of `import` without which the value cannot be read. */
  readonly needs: readonly string[];

  constructor(message: string, needs: readonly string[] = [], path = '') {
    super(message);
    this.needs = needs;
    this.path = path;
  }

  within(step: string | number): ValueProblem {
    return new ValueProblem(this.message, this.needs, this.path === '' ? String(step) : `${step}.${this.path}`);
  }
}

/** How values are read from text. */
export interface Reading {
  /** @param field stands for the field, whose dates all have one order of day and month */
  readonly readDate: (text: string, field?: object) => Date;
  /** Rewrites a number that was given as text in the notation of JavaScript. */
  readonly readNumber: (text: string) => string;
  /** Whether a number may lose digits. */
  readonly round: boolean;
}

/** Only times with date, time and zone, and only numbers that keep their digits. */
const STRICT: Reading = { readDate: readInstant, readNumber: (text) => text, round: false };

interface Context extends Reading {
  /** The named shapes, to which others refer. */
  readonly types: ReadonlyMap<string, Shape>;
}

type Convert = (shape: Shape, value: unknown, context: Context) => unknown;

/** Converts the values of one shape. */
export class JsonValues {
  readonly #shape: Shape;
  readonly #context: Context;

  constructor(shape: Shape, reading = STRICT) {
    this.#shape = shape;
    this.#context = { ...reading, types: namedShapes(shape) };
  }

  toJson(value: unknown): unknown {
    return encode(this.#shape, value, this.#context);
  }

  /** The value in JSON, before its codec has checked it. @throws `ValueProblem` */
  fromJson(json: unknown): unknown {
    return decode(this.#shape, json, this.#context);
  }

  /** Converters for a field's shape, which may refer to types that are defined elsewhere in the row. */
  of(shape: Shape): Pick<JsonValues, 'toJson' | 'fromJson'> {
    return {
      toJson: (value) => encode(shape, value, this.#context),
      fromJson: (json) => decode(shape, json, this.#context),
    };
  }

  resolve(shape: Shape): Shape {
    return shape.kind === 'ref' ? this.#context.types.get(shape.name)! : shape;
  }
}

/** Refuses JSON that no row can hold, before it overflows the stack. @throws `ValueProblem` */
export function refuseDeep(json: unknown, depth = 0): void {
  if (!isObject(json) || json instanceof LongNumber) return;
  // The last level can be that of `{ "$date": … }`.
  if (depth > DEPTH_MAX) throw new ValueProblem(`is nested deeper than ${DEPTH_MAX}`);
  for (const part of Object.values(json)) refuseDeep(part, depth + 1);
}

function encode(shape: Shape, value: unknown, context: Context): unknown {
  switch (shape.kind) {
    case 'ref':
      return encode(context.types.get(shape.name)!, value, context);
    case 'date':
      return (value as Date).toISOString();
    case 'bytes':
      return Buffer.from(value as Uint8Array).toString('base64url');
    case 'bigint':
      return String(value);
    case 'plain':
    case 'number':
    case 'enum':
      return encodePlain(value);
    case 'union':
      return isAmbiguous(shape.branches, context)
        ? encodePlain(value)
        : encode(branchOf(shape.branches, value, context), value, context);
    default:
      return convertParts(shape, value, context, encode);
  }
}

function decode(shape: Shape, json: unknown, context: Context): unknown {
  if (json instanceof LongNumber && shape.kind !== 'bigint' && shape.kind !== 'union')
    return toNumber(json.text, context.round);
  switch (shape.kind) {
    case 'ref':
      return decode(context.types.get(shape.name)!, json, context);
    case 'date':
      return typeof json === 'string' ? context.readDate(json, shape) : json;
    case 'bytes':
      return typeof json === 'string' ? readBytes(json) : json;
    case 'bigint':
      return readBigint(json);
    case 'int':
    case 'number':
      return typeof json === 'string' ? toNumber(context.readNumber(json), context.round) : decodePlain(json, context);
    case 'plain':
    case 'enum':
      return decodePlain(json, context);
    case 'union': {
      if (isAmbiguous(shape.branches, context)) return decodePlain(json, context);
      const type = jsonTypeOf(json);
      const branch =
        shape.branches.find((one) => jsonTypesOf(one, context).includes(type)) ??
        shape.branches.find(({ kind }) => OTHER_NOTATIONS[type]?.includes(kind));
      return branch === undefined ? decodePlain(json, context) : decode(branch, json, context);
    }
    default:
      return convertParts(shape, json, context, decode);
  }
}

/** Converts what a list, tuple, map or object contains. Anything else is left for the codec to judge. */
function convertParts(shape: Shape, value: unknown, context: Context, convert: Convert): unknown {
  const item = (inner: Shape, part: unknown, step: string | number): unknown => {
    try {
      return convert(inner, part, context);
    } catch (error) {
      throw error instanceof ValueProblem ? error.within(step) : error;
    }
  };
  if (shape.kind === 'list' && Array.isArray(value)) return value.map((part, i) => item(shape.item, part, i));
  if (shape.kind === 'tuple' && Array.isArray(value))
    return value.map((part: unknown, i) => (shape.items[i] === undefined ? part : item(shape.items[i], part, i)));
  if ((shape.kind !== 'map' && shape.kind !== 'record') || !isObject(value)) return value;
  const fields = shape.kind === 'record' ? fieldMap(shape.fields) : undefined;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => {
      const inner = shape.kind === 'map' ? shape.item : fields!.get(name)?.shape;
      return [name, inner === undefined || part === undefined ? part : item(inner, part, name)];
    }),
  );
}

const fieldMaps = new WeakMap<readonly FieldShape[], ReadonlyMap<string, FieldShape>>();

/** The fields of a record by name. */
export function fieldMap(fields: readonly FieldShape[]): ReadonlyMap<string, FieldShape> {
  let map = fieldMaps.get(fields);
  if (map === undefined) {
    map = new Map(fields.map((field) => [field.name, field]));
    fieldMaps.set(fields, map);
  }
  return map;
}

type JsonType = 'null' | 'boolean' | 'number' | 'string' | 'list' | 'object';

/** Other programs write bigints without quotes, and decimal numbers with them. */
const OTHER_NOTATIONS: Readonly<Partial<Record<JsonType, readonly Shape['kind'][]>>> = {
  number: ['bigint'],
  string: ['int', 'number'],
};

/** The types of JSON that a branch of a union can be. */
function jsonTypesOf(branch: Shape, context: Context): readonly JsonType[] {
  switch (branch.kind) {
    case 'ref':
      return jsonTypesOf(context.types.get(branch.name)!, context);
    case 'null':
    case 'boolean':
      return [branch.kind];
    case 'int':
      return ['number'];
    case 'number':
      return ['number', 'object'];
    case 'list':
    case 'tuple':
      return ['list'];
    case 'map':
    case 'record':
      return ['object'];
    case 'enum':
      return branch.values.map((value) => jsonTypeOf(value));
    default:
      return ['string'];
  }
}

function isAmbiguous(branches: readonly Shape[], context: Context): boolean {
  const types = branches.flatMap((branch) => [...new Set(jsonTypesOf(branch, context))]);
  return new Set(types).size < types.length;
}

/** The branch of a value, in a union that is not ambiguous. */
function branchOf(branches: readonly Shape[], value: unknown, context: Context): Shape {
  const kind =
    value instanceof Date ? 'date' : value instanceof Uint8Array ? 'bytes' : typeof value === 'bigint' ? 'bigint' : '';
  const type = kind === 'bigint' ? 'object' : jsonTypeOf(value);
  return (
    branches.find((branch) => branch.kind === kind) ??
    branches.find((branch) => jsonTypesOf(branch, context).includes(type)) ?? { kind: 'plain' }
  );
}

function jsonTypeOf(json: unknown): JsonType {
  if (json === null) return 'null';
  if (Array.isArray(json)) return 'list';
  if (json instanceof LongNumber) return 'number';
  return typeof json as JsonType;
}

/** Encodes any data so that it can be decoded without a shape. */
export function encodePlain(value: unknown): unknown {
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (typeof value === 'number')
    return Number.isFinite(value) && !Object.is(value, -0)
      ? value
      : { $number: Object.is(value, -0) ? '-0' : String(value) };
  if (value instanceof Date) return { $date: value.toISOString() };
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('base64url') };
  if (Array.isArray(value)) return value.map(encodePlain);
  if (!isObject(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  // An object that looks like one of the above gets one more `$`.
  const isTagLike = entries.length === 1 && entries[0]![0].startsWith('$');
  return Object.fromEntries(entries.map(([name, item]) => [isTagLike ? `$${name}` : name, encodePlain(item)]));
}

function decodePlain(json: unknown, reading: Reading): unknown {
  if (json instanceof LongNumber) return toNumber(json.text, reading.round);
  if (Array.isArray(json)) return json.map((item) => decodePlain(item, reading));
  if (!isObject(json)) return json;
  const entries = Object.entries(json);
  const [name, item] = entries.length === 1 ? entries[0]! : ['', undefined];
  if (name === '$bigint') return readBigint(item);
  if (name === '$number') return readSpecialNumber(item);
  if (name === '$date') return reading.readDate(String(item));
  if (name === '$bytes') return readBytes(String(item));
  const isTagLike = name.startsWith('$$');
  return Object.fromEntries(entries.map(([key, one]) => [isTagLike ? key.slice(1) : key, decodePlain(one, reading)]));
}

/** The number that a decimal text stands for. @throws `ValueProblem` if it would lose digits */
export function toNumber(text: string, mayRound: boolean): number {
  if (mayRound || keepsItsDigits(text)) return Number(text);
  const advice = 'store it as a bigint or a text, or say --round';
  throw new ValueProblem(`is ${text}, which as a number would become ${Number(text)}: ${advice}`, ['--round']);
}

function readSpecialNumber(json: unknown): number {
  if (typeof json === 'string' && /^(?:NaN|-?Infinity|-0)$/.test(json)) return Number(json);
  throw new ValueProblem('has a $number that is not "NaN", "Infinity", "-Infinity" or "-0"');
}

/** Date, time and zone, as `toISOString` and most other programs write them. */
const INSTANT =
  /^((?:[+-]\d{6}|\d{4})-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3}0*)?)?)(?:Z|([+-]\d\d)(?::?(\d\d))?)$/;

export function readInstant(text: string): Date {
  const [, day, clock, hours = '+00', minutes = '00'] = INSTANT.exec(text) ?? [];
  const date = new Date(day !== undefined && isDay(day) ? `${day}T${clock}${hours}:${minutes}` : NaN);
  if (Number.isNaN(date.getTime()))
    throw new ValueProblem(`is ${JSON.stringify(text)}: write a time like 2026-03-01T10:30:00Z`);
  return date;
}

function readBytes(text: string): Uint8Array {
  // PostgreSQL's hex format of bytea
  if (/^\\x[\da-f]*$/i.test(text) && text.length % 2 === 0) return new Uint8Array(Buffer.from(text.slice(2), 'hex'));
  const bytes = Buffer.from(text, 'base64url');
  const isBase64 = bytes.toString('base64url') === text.replace(/=+$/, '').replaceAll('+', '-').replaceAll('/', '_');
  if (!isBase64) throw new ValueProblem(`is ${JSON.stringify(text)}: write bytes as base64`);
  return new Uint8Array(bytes);
}

function readBigint(json: unknown): unknown {
  const isNumber = json instanceof LongNumber || typeof json === 'number';
  const text = json instanceof LongNumber ? json.text : typeof json === 'number' ? String(json) : json;
  if (typeof text === 'string' && /^-?\d+$/.test(text)) return BigInt(text);
  if (isNumber) throw new ValueProblem(`is ${String(text)}: write a whole number with all its digits`);
  return json;
}

function isObject(value: unknown): value is Row {
  return typeof value === 'object' && value !== null;
}
