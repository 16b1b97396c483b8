import { equalPlain } from './equality.js';
import { isPlainObject } from './plain-data.js';

type Row = Readonly<Record<string, unknown>>;

/** Shorter strings take little more than the reference to them. */
const SHARED_LENGTH_MIN = 64;

/** Gives a row that is not stored yet the values of another version where they are equal, to keep each once. */
export function reuseUnchanged(before: Row, after: Row): void {
  // A client puts rows back that it has stored before.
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
