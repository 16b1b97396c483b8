import { MemoirError, show, showOutline } from '../../platform/errors.js';
import { getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { plainFromJson, plainToJson } from '../../codecs/values/plain-json.js';
import type { Value } from '../checked-query.js';
import { typeOf } from '../engine/values.js';
import { invalidQuery } from './errors.js';

export type Fields = Readonly<Record<string, unknown>>;

/** Size limits for the data that `parse` accepts. Parsing stops with an error as soon as a limit is exceeded. */
export interface QueryLimits {
  /** How deeply objects and lists may be nested. Default: 24. */
  readonly depthMax?: number;
  /** The maximum total number of objects, lists and values. Default: 2,000. */
  readonly valuesMax?: number;
  /** The maximum total number of characters in strings and property names. Default: 100,000. */
  readonly charactersMax?: number;
}

const TAGS = ['$date', '$bigint', '$bytes', '$number', '$param'];

/** The name of the only property of an object such as `{ $date: 0 }` or `{ $param: 'id' }`. */
export function tagOf(data: unknown): string | undefined {
  const names = isPlainObject(data) ? Object.keys(data) : [];
  return names.length === 1 && TAGS.includes(names[0]!) ? names[0] : undefined;
}

/**
 * Copies a query, with its values in the form that JSON can carry. It keeps `undefined`, for the checks that follow.
 *
 * @param params the parameters' values; operators are rejected, so a parameter cannot change the query's structure
 */
export function toData(query: unknown, root: string, limits: Required<QueryLimits>, params?: Fields): unknown {
  let values = 0;
  let characters = 0;
  function assertWithin(name: keyof QueryLimits, actual: number, path: string): void {
    const limit = limits[name];
    if (actual <= limit) return;
    const message = `${path.slice(0, 200)}: the query exceeds ${name}, which is ${limit}`;
    throw new MemoirError('OptionInvalid', message, { reason: 'QueryTooLarge', limit, actual });
  }
  function countCharacters({ length }: string | Uint8Array, path: string): void {
    characters += length;
    assertWithin('charactersMax', characters, path);
  }
  function copy(data: unknown, path: string, depth: number): unknown {
    assertWithin('depthMax', depth, path);
    values++;
    assertWithin('valuesMax', values, path);
    if (typeof data === 'string' || data instanceof Uint8Array) countCharacters(data, path);
    if (Array.isArray(data)) return Array.from(data, (item, i) => copy(item, `${path}.${i}`, depth + 1));
    if (!isPlainObject(data)) return valueToData(data, path);
    if (params !== undefined && tagOf(data) === '$param')
      return copy(valueOfParam(params, data['$param'], path), path, depth);
    const entries = Object.keys(data).map((name) => {
      countCharacters(name, path);
      return [name, copy(data[name], `${path}.${name}`, depth + 1)];
    });
    return Object.fromEntries(entries);
  }
  return copy(query, root, 0);
}

function valueOfParam(params: Fields, name: unknown, path: string): unknown {
  const value = typeof name === 'string' ? getOwn(params, name) : undefined;
  // A cursor parameter may be undefined, because the first page has no cursor.
  if (value === undefined && !path.endsWith('.after') && !path.endsWith('.before'))
    throw invalidQuery(path, `the parameter ${show(name)} has no value`);
  const items: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (items.every(isSingleValue)) return value;
  throw invalidQuery(
    path,
    `the parameter ${show(name)} must be a value or a list of values, got ${showOutline(value)}`,
  );
}

/** False for lists, for objects such as operators, and for another parameter. */
function isSingleValue(data: unknown): boolean {
  if (typeOf(data) !== 'object') return true;
  const tag = tagOf(data);
  return tag !== undefined && tag !== '$param';
}

function valueToData(value: unknown, path: string): unknown {
  if (value === undefined || value === null || typeof value === 'boolean') return value;
  if (typeof value === 'string') {
    if (value.isWellFormed()) return value;
    throw invalidQuery(path, `${show(value)} has a lone surrogate`);
  }
  const isValidDate = value instanceof Date && !Number.isNaN(value.getTime());
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof Uint8Array || isValidDate)
    return JSON.parse(plainToJson(value));
  throw invalidQuery(path, `${showOutline(value)} is not a value`, hintForNonData(value));
}

function hintForNonData(value: unknown): string | undefined {
  if (typeof value === 'function')
    return 'A query is data: write a condition such as { points: { gt: 3 } }, or apply the function to its result';
  if (value instanceof Promise) return 'It is a promise: await it first';
  if (value instanceof RegExp) return 'To match text, use startsWith, endsWith or contains, and ignoreCase';
  return value instanceof Set ? 'To match any of its values, write { in: [...values] }' : undefined;
}

/** The value that `toData` has encoded. @param hint for data that are not a value */
export function valueFromData(data: unknown, path: string, hint?: string): Value {
  if (data === undefined) throw invalidQuery(path, 'is undefined: leave it out, or ask for { missing: true }');
  try {
    if (typeOf(data) !== 'object' || tagOf(data) !== undefined) return plainFromJson(data) as Value;
  } catch {
    // A malformed value such as `{ $bigint: 'x' }` gets the same error as any other object.
  }
  throw invalidQuery(path, `${show(data)} is not a value`, hint);
}

/** A property of an object in a query, with the path that errors show for it. */
export type Property = readonly [name: string, data: unknown, path: string];

export function assertObject(data: unknown, path: string, hint?: string): asserts data is Fields {
  if (!isPlainObject(data)) throw invalidQuery(path, `must be an object, got ${show(data)}`, hint);
}

/** The properties of an object in a query. */
export function entriesOf(data: unknown, path: string, hint?: string): readonly Property[] {
  assertObject(data, path, hint);
  return Object.entries(data).map(([name, item]) => [name, item, `${path}.${name}`]);
}

/** Checks each item of a list in a query. */
export function mapList<A>(data: unknown, path: string, check: (item: unknown, path: string) => A): A[] {
  if (!Array.isArray(data)) throw invalidQuery(path, `must be a list, got ${show(data)}`);
  return data.map((item, i) => check(item, `${path}.${i}`));
}
