import { equalPlain } from './equality.js';
import { setOwn } from './plain-data.js';

/** By stored object: the copy that callers get, so that reading a row twice gives the same object. */
const copies = new WeakMap<object, object>();

/**
 * Returns stored data in a form through which a caller cannot change them, for development mode: frozen, and with
 * copies of Dates and bytes, which cannot be frozen. Data without those are returned as they are.
 */
export function protect<A>(value: A): A {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date) return new Date(value) as A;
  if (value instanceof Uint8Array) return new Uint8Array(value) as A;
  const known = copies.get(value);
  if (known !== undefined && equalPlain(known, value)) return known as A;
  const copy = Array.isArray(value) ? withProtectedItems(value) : withProtectedFields(value as Record<string, unknown>);
  if (copy !== value) copies.set(value, copy);
  return Object.freeze(copy) as A;
}

function withProtectedItems(items: readonly unknown[]): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let i = 0; i < items.length; i++) {
    const stored = items[i];
    if (typeof stored !== 'object') continue;
    const item = protect(stored);
    if (item === stored) continue;
    copy ??= [...items];
    copy[i] = item;
  }
  return copy ?? items;
}

function withProtectedFields(fields: Readonly<Record<string, unknown>>): object {
  let copy: Record<string, unknown> | undefined;
  for (const name in fields) {
    const stored = fields[name];
    if (typeof stored !== 'object') continue;
    const item = protect(stored);
    if (item === stored) continue;
    copy ??= { ...fields };
    setOwn(copy, name, item);
  }
  return copy ?? fields;
}
