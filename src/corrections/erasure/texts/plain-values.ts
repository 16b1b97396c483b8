import { toBase64Url } from '../../../codecs/bytes/base64url.js';
import { isPlainObject } from '../../../codecs/values/plain-data.js';

/** Whole numbers below this are mostly counts, which other data have by chance. */
const COUNT_LIMIT = 1000;

export function isCount(value: unknown): boolean {
  return Number.isInteger(value) && Math.abs(value as number) < COUNT_LIMIT;
}

/** The names of the properties in plain data. */
export function namesIn(data: unknown): readonly string[] {
  if (Array.isArray(data)) return data.flatMap(namesIn);
  return isPlainObject(data) ? [...Object.keys(data), ...namesIn(Object.values(data))] : [];
}

/** The strings, numbers, dates and bytes in plain data. */
export function valuesIn(data: unknown): readonly unknown[] {
  if (Array.isArray(data)) return data.flatMap(valuesIn);
  if (isPlainObject(data)) return Object.values(data).flatMap(valuesIn);
  return data === undefined || data === null || data === '' || typeof data === 'boolean' ? [] : [data];
}

/** Changes the strings in plain data. Returns the same data if none changes. */
export function withStrings<A>(data: A, change: (text: string) => string): A {
  if (typeof data === 'string') return change(data) as A;
  if (!Array.isArray(data) && !isPlainObject(data)) return data;
  const entries = Object.entries(data).map(([name, value]) => [name, withStrings<unknown>(value, change)] as const);
  if (entries.every(([name, value]) => Object.is(value, (data as Record<string, unknown>)[name]))) return data;
  return (Array.isArray(data) ? entries.map(([, value]) => value) : Object.fromEntries(entries)) as A;
}

/** Converts a result of `valuesIn` to a string, so that 7 and '7' compare equal. */
export function valueId(value: unknown): string {
  if (value instanceof Date) return value.toJSON();
  return value instanceof Uint8Array ? toBase64Url(value) : String(value);
}
