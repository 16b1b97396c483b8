import type { ErrorCode } from '../../platform/errors.js';
import { atPath, ValueError } from '../bytes/value-error.js';
import { isPlainObject } from './plain-data.js';
import { limitedTo } from './input-limits.js';
import type { SizeLimit, TraversalLimits } from './traversal-limits.js';

type Fields = Readonly<Record<string, unknown>>;

/** A search tracks visited objects only after this many. Most rows have fewer, and so need no `Set`. */
const UNREMEMBERED = 16;

/** Finds a getter (ECMAScript 20.1.3.9.3). It is two to six times as fast as `getOwnPropertyDescriptor`. */
const lookupGetter = Reflect.get(Object.prototype, '__lookupGetter__') as (this: object, key: PropertyKey) => unknown;

/** The state of one search. */
interface Search {
  readonly code: ErrorCode;
  readonly limits: TraversalLimits;
  count: number;
  /** The objects visited so far, so that cyclic and shared objects are visited only once. */
  visited: Set<object> | undefined;
}

/**
 * Rejects what a copy could miss: accessors at any depth, because a getter may return something else the next time, and
 * properties named by symbols.
 *
 * @param stored a stored row. The fields that `value` shares with it are not searched
 */
export function refuseHiddenData(value: unknown, code: ErrorCode, sizeLimit?: SizeLimit, stored?: Fields): void {
  visit(value, { code, limits: limitedTo(sizeLimit, code), count: 0, visited: undefined }, stored);
}

function visit(value: unknown, search: Search, stored?: Fields): void {
  if (typeof value !== 'object' || value === null) return;
  const isArray = Array.isArray(value);
  if (!(isArray || isPlainObject(value)) || isRepeated(value, search)) return;
  const symbols = Object.getOwnPropertySymbols(value);
  if (symbols.length > 0) {
    const error = new ValueError('UnknownField', 'is named by a symbol, which is not data');
    throw atPath(error, String(symbols[0]), search.code);
  }
  if (isArray) visitElements(value, search);
  else visitProperties(value, search, stored);
}

function isRepeated(value: object, search: Search): boolean {
  if (++search.count <= UNREMEMBERED) return false;
  search.visited ??= new Set();
  if (search.visited.has(value)) return true;
  search.visited.add(value);
  return false;
}

function visitElements(list: readonly unknown[], search: Search): void {
  search.limits.countItems(list.length);
  let i = 0;
  try {
    for (; i < list.length; i++) {
      if (lookupGetter.call(list, i) !== undefined) throw accessorError(search);
      if (list[i] === undefined) break;
      visit(list[i], search);
    }
  } catch (error) {
    throw atPath(error, i, search.code);
  }
  // Visit by property name if the array has named properties, or holes: a sparse array can have a huge `length`.
  if (i < list.length || Object.getOwnPropertyNames(list).length > list.length + 1) visitProperties(list, search);
}

function visitProperties(value: object, search: Search, stored?: Fields): void {
  const names = Object.getOwnPropertyNames(value);
  search.limits.countItems(names.length);
  for (const name of names) {
    try {
      if (lookupGetter.call(value, name) !== undefined) throw accessorError(search);
      const item = (value as Fields)[name];
      if (item === undefined && Object.getOwnPropertyDescriptor(value, name)?.set !== undefined)
        throw accessorError(search);
      if (typeof item === 'object' && item !== stored?.[name]) visit(item, search);
    } catch (error) {
      throw atPath(error, name, search.code);
    }
  }
}

function accessorError({ code }: Search): ValueError {
  return new ValueError(code, 'is an accessor: rows are data, so give its value');
}
