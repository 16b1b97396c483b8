import { equalPlain } from './equality.js';
import { isPlainObject } from './plain-data.js';

type Row = Readonly<Record<string, unknown>>;

/** The minimum length of a string to share. Sharing shorter ones saves little memory. */
const SHARED_LENGTH_MIN = 64;

/** Saves memory by making the new row `after` share the values of `before` that are unchanged. */
export function reuseUnchanged(before: Row, after: Row): void {
  // Skip frozen rows, which occur when a client writes back a row that it has already stored.
  if (Object.isFrozen(after)) return;
  for (const name in after) {
    const value = after[name];
    if (typeof value === 'string' ? value.length < SHARED_LENGTH_MIN : typeof value !== 'object') continue;
    const old = before[name];
    if (isSameData(old, value) && Object.hasOwn(before, name)) (after as Record<string, unknown>)[name] = old;
  }
}

/** Unlike `equalPlain`, it also compares the order of names. Stored values have no cycles. */
function isSameData(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null || a === b) return Object.is(a, b);
  if (Array.isArray(a))
    return Array.isArray(b) && a.length === b.length && a.every((item, i) => isSameData(item, b[i]));
  if (!isPlainObject(a) || !isPlainObject(b)) return equalPlain(a, b);
  const names = Object.keys(b);
  let i = 0;
  for (const name in a) if (name !== names[i++] || !isSameData(a[name], b[name])) return false;
  return i === names.length;
}
