import { isPlainObject } from './plain-data.js';

/**
 * Compares plain data by structure. NaN equals NaN; −0 differs from 0.
 *
 * @example
 * ```ts
 * import { equalPlain } from 'memoir';
 *
 * console.log(equalPlain({ at: new Date(0), tags: ['a'] }, { tags: ['a'], at: new Date(0) })); // true
 * ```
 */
export function equalPlain(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a)) {
    if (!Array.isArray(b) || a.length !== b.length) return false;
    // Mostly the same rows. `===` does not distinguish 0 from −0.
    for (let i = 0; i < a.length; i++) if ((a[i] !== b[i] || a[i] === 0) && !equalPlain(a[i], b[i])) return false;
    return true;
  }
  if (a instanceof Date || b instanceof Date)
    return a instanceof Date && b instanceof Date && Object.is(a.getTime(), b.getTime());
  if (a instanceof Uint8Array || b instanceof Uint8Array)
    return a instanceof Uint8Array && b instanceof Uint8Array && a.length === b.length && a.every((x, i) => x === b[i]);
  if (a instanceof Map || a instanceof Set) return equalCollections(a, b);
  // Class instances can have hidden state, so two of them are equal only if they are identical.
  return isPlainObject(a) && isPlainObject(b) && equalFields(a, b);
}

/** Compares plain objects by structure. */
export function equalFields(a: Readonly<Record<string, unknown>>, b: Readonly<Record<string, unknown>>): boolean {
  if (differPlainly(a, b)) return false;
  const names = Object.keys(a);
  if (names.length !== Object.keys(b).length) return false;
  for (const name of names) {
    const x = a[name];
    const y = b[name];
    if (x !== y && !(Object.hasOwn(b, name) && equalPlain(x, y))) return false;
    // `===` does not distinguish a missing field from an undefined one, nor 0 from −0.
    if ((x === undefined && !Object.hasOwn(b, name)) || (x === 0 && !Object.is(x, y))) return false;
  }
  return true;
}

/** Fast path: true if a primitive field differs, as between most versions of a row. Allocates no lists. */
function differPlainly(a: Readonly<Record<string, unknown>>, b: Readonly<Record<string, unknown>>): boolean {
  for (const name in a) {
    const x = a[name];
    const y = b[name];
    if (x !== y && typeof x !== 'object' && !Object.is(x, y)) return true;
  }
  return false;
}

/** Compares Maps and Sets, which live queries may return, by their entries in order. */
function equalCollections(a: ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>, b: object): boolean {
  if (a instanceof Map !== b instanceof Map || !(b instanceof Map || b instanceof Set) || a.size !== b.size)
    return false;
  return equalPlain([...a], [...(b as Iterable<unknown>)]);
}
