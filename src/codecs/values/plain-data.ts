import { show, type ErrorCode } from '../../platform/errors.js';
import { lockDate, shareDate } from './read-only-dates.js';
import { ValueError, atPath } from '../bytes/value-error.js';
import { TraversalLimits } from './traversal-limits.js';
import { isDate } from './is-date.js';
import { markBytes } from './stored-bytes.js';

/** True for objects from a literal, `JSON.parse` or `Object.create(null)`; false for arrays and class instances. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype) return true;
  // The prototype of a literal from another realm (an iframe, a vm context, a test runner) ends its prototype chain.
  return Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype as object, 'hasOwnProperty');
}

/** False for an invalid Date, and for an object that only inherits from Date, whose `getTime` throws. */
export function isValidDate(value: unknown): value is Date {
  try {
    return isDate(value) && !Number.isNaN(value.getTime());
  } catch {
    return false;
  }
}

/** Sets an own property, even one named `__proto__`, which an assignment would take for the prototype. */
export function setOwn(target: Record<string, unknown>, name: string, value: unknown): void {
  if (name === '__proto__') {
    Object.defineProperty(target, name, { value, enumerable: true, configurable: true, writable: true });
  } else target[name] = value;
}

/** True for the names of properties that all objects inherit. */
export function isInherited(name: string): boolean {
  return name in Object.prototype;
}

/** Reads an own property and ignores inherited ones. */
export function getOwn(source: Readonly<Record<string, unknown>>, name: string): unknown {
  return name in Object.prototype && !Object.hasOwn(source, name) ? undefined : source[name];
}

/**
 * Returns the same number in V8's small-integer representation if possible. The result of a division is a heap number
 * even if it is whole, and one such value in a field makes V8 allocate a heap number for it in every later row.
 */
export function toSmallInteger(value: number): number {
  const integer = value | 0;
  return integer === value && (integer !== 0 || Object.is(value, 0)) ? integer : value;
}

/**
 * Creates a constructor of plain objects with in-object space for eight fields. V8 reserves four for an empty literal
 * and stores the rest separately, which costs readers a cache miss. It takes the number of fields from the
 * constructor's source, then trims it to what the first objects use.
 */
export function plainObjectClass(): new () => Record<string, unknown> {
  function Plain(this: Record<string, unknown>, never?: true): void {
    if (never === undefined) return;
    this['a'] = this['b'] = this['c'] = this['d'] = this['e'] = this['f'] = this['g'] = this['h'] = never;
  }
  Plain.prototype = Object.prototype;
  return Plain as unknown as new () => Record<string, unknown>;
}

/**
 * Copies data deeply without a codec: null, booleans, numbers, bigints, well-formed strings, valid Dates, bytes, dense
 * arrays and plain objects, without their undefined properties. Throws a `ValueError` for anything else.
 */
export function copyPlain(value: unknown, code: ErrorCode, limits = new TraversalLimits(code)): unknown {
  switch (typeof value) {
    case 'string':
      limits.count(value.length);
      if (!value.isWellFormed()) throw new ValueError(code, 'has a lone surrogate, which UTF-8 cannot hold');
      return value;
    case 'bigint':
      limits.countBigint(value);
      return value;
    case 'number':
    case 'boolean':
      return value;
    case 'object':
      return value === null ? null : copyObject(value, code, limits);
    default:
      throw new ValueError(code, `is ${show(value)}, which is not data`);
  }
}

function copyObject(value: object, code: ErrorCode, limits: TraversalLimits): unknown {
  if (isDate(value)) {
    if (Number.isNaN(value.getTime())) throw new ValueError(code, 'is an invalid Date');
    return limits.copyDate(value);
  }
  if (value instanceof Uint8Array) {
    limits.count(value.length);
    return new Uint8Array(value);
  }
  limits.enter();
  const copy = Array.isArray(value) ? copyArray(value, code, limits) : copyFields(value, code, limits);
  limits.leave();
  return copy;
}

function copyArray(value: readonly unknown[], code: ErrorCode, limits: TraversalLimits): unknown[] {
  limits.countItems(value.length);
  const copy: unknown[] = [];
  for (let i = 0; i < value.length; i++) {
    try {
      copy.push(copyPlain(value[i], code, limits));
    } catch (error) {
      throw atPath(error, i, code);
    }
  }
  return copy;
}

function copyFields(value: object, code: ErrorCode, limits: TraversalLimits): Record<string, unknown> {
  if (!isPlainObject(value)) throw new ValueError(code, 'is an instance of a class; use a plain object');
  const copy: Record<string, unknown> = {};
  // Both calls together take less time than `Reflect.ownKeys` (Node 26).
  const [symbol] = Object.getOwnPropertySymbols(value);
  if (symbol !== undefined)
    throw atPath(new ValueError(code, 'is named by a symbol, which is not data'), String(symbol), code);
  const names = Object.getOwnPropertyNames(value);
  limits.countItems(names.length);
  for (const name of names) {
    try {
      limits.count(name.length);
      if (!name.isWellFormed()) throw new ValueError(code, 'has a lone surrogate in its name');
      const item = value[name];
      if (item !== undefined) setOwn(copy, name, copyPlain(item, code, limits));
    } catch (error) {
      throw atPath(error, name, code);
    }
  }
  return copy;
}

/** Copies data deeply without checking it, for values that have been validated. */
export function cloneData<A>(value: A): A {
  return clone(value, false);
}

/** As `cloneData`, but shares read-only Dates, so that they are read-only in the copy too. */
export function cloneStored<A>(value: A): A {
  return clone(value, true);
}

function clone<A>(value: A, sharesDates: boolean): A {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => clone(item, sharesDates)) as A;
  if (isDate(value)) return (sharesDates ? shareDate(value) : new Date(value)) as A;
  if (value instanceof Uint8Array) return new Uint8Array(value) as A;
  const copy: Record<string, unknown> = { ...(value as object) };
  for (const name in copy) if (typeof copy[name] === 'object') copy[name] = clone(copy[name], sharesDates);
  return copy as A;
}

/** Estimates the size in bytes, for limits and retention: strings count by length, other scalars as 8. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length + 2;
  if (typeof value !== 'object' || value === null || isDate(value)) return 8;
  if (value instanceof Uint8Array) return value.length;
  let size = 8;
  // An indexed loop, because `for…of` would allocate at each step here: V8 cannot tell that this is an array.
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) size += sizeOf(value[i]);
  else {
    const row = value as Readonly<Record<string, unknown>>;
    for (const name in row) size += 8 + sizeOf(row[name]);
  }
  return size;
}

/**
 * Freezes plain data deeply, except Dates and bytes, which cannot be frozen. Returns true if the data hold bytes.
 *
 * @param locksDates makes the Dates read-only
 * @param marksBytes marks the objects that `withOwnBytes` must copy
 */
export function freezePlain(value: unknown, locksDates = false, marksBytes = false): boolean {
  if (typeof value !== 'object' || value === null) return false;
  let hasBytes = false;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (freezePlain(value[i], locksDates, marksBytes)) hasBytes = true;
  } else if (isDate(value)) {
    if (locksDates) lockDate(value);
    return false;
  } else if (value instanceof Uint8Array) return true;
  else {
    const fields = value as Readonly<Record<string, unknown>>;
    for (const name in fields)
      if (typeof fields[name] === 'object' && freezePlain(fields[name], locksDates, marksBytes)) hasBytes = true;
  }
  if (hasBytes && marksBytes) markBytes(value);
  Object.freeze(value);
  return hasBytes;
}
