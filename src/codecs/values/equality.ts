import { equalBytes } from '../bytes/byte-arrays.js';
import { copyPlain, isPlainObject } from './plain-data.js';
import { isDate } from './is-date.js';

type Fields = Readonly<Record<string, unknown>>;

/** Either the current recursion depth, or a worklist of the nested pairs that remain to be compared. */
type Nesting = number | [object, object][];

/** Beyond this depth, the comparison switches to an iterative one that handles cycles. */
const DEPTH_MAX = 64;

/** Thrown to abort the recursive comparison at `DEPTH_MAX`. */
const TOO_DEEP = new RangeError('nested too deeply for a recursive comparison');

/** Compares plain data by structure, at any depth and with cycles. NaN equals NaN; −0 differs from 0. */
export function equalPlain(a: unknown, b: unknown): boolean {
  try {
    return equalValues(a, b, 0);
  } catch (error) {
    if (error !== TOO_DEEP) throw error;
    return equalGraphs(a as object, b as object);
  }
}

/** Compares what a program has read with a value in stored form, which lacks the keys of undefined fields. */
export function equalAsStored(read: unknown, stored: unknown): boolean {
  return equalPlain(read, stored) || equalPlain(copyPlain(read, 'RowInvalid'), stored);
}

/** Compares plain objects by structure. */
export function equalFields(a: Fields, b: Fields): boolean {
  return !differPlainly(a, b) && equalPlain(a, b);
}

/** Compares without recursion, and each pair of objects once. */
function equalGraphs(first: object, second: object): boolean {
  const pending: [object, object][] = [[first, second]];
  const compared = new Map<object, Set<object>>();
  for (let pair = pending.pop(); pair !== undefined; pair = pending.pop()) {
    const [a, b] = pair;
    const others = compared.get(a) ?? new Set();
    if (others.has(b)) continue;
    compared.set(a, others.add(b));
    if (!equalObjects(a, b, pending)) return false;
  }
  return true;
}

function equalValues(a: unknown, b: unknown, nesting: Nesting): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (typeof nesting !== 'number') {
    nesting.push([a, b]);
    return true;
  }
  if (nesting === DEPTH_MAX) throw TOO_DEEP;
  return equalObjects(a, b, nesting + 1);
}

function equalObjects(a: object, b: object, nesting: Nesting): boolean {
  if (Array.isArray(a)) return Array.isArray(b) && equalArrays(a, b, nesting);
  if (isPlainObject(a)) return isPlainObject(b) && !differPlainly(a, b) && equalProperties(a, b, nesting);
  if (isDate(a) || isDate(b)) return isDate(a) && isDate(b) && Object.is(a.getTime(), b.getTime());
  if (a instanceof Uint8Array || b instanceof Uint8Array)
    return a instanceof Uint8Array && b instanceof Uint8Array && equalBytes(a, b);
  // Live queries may return Maps and Sets, which are compared by their entries in order.
  if (a instanceof Map) return b instanceof Map && a.size === b.size && equalArrays([...a], [...b], nesting);
  if (a instanceof Set) return b instanceof Set && a.size === b.size && equalArrays([...a], [...b], nesting);
  // Class instances can have hidden state, so two of them are equal only if they are identical.
  return false;
}

function equalArrays(a: readonly unknown[], b: readonly unknown[], nesting: Nesting): boolean {
  if (a.length !== b.length) return false;
  // Skip identical items, the common case, except zeros: `===` does not distinguish 0 from −0.
  for (let i = 0; i < a.length; i++)
    if ((a[i] !== b[i] || a[i] === 0) && !equalValues(a[i], b[i], nesting)) return false;
  return true;
}

/** Compares what `differPlainly` leaves out: the names, and the values that are objects. */
function equalProperties(a: Fields, b: Fields, nesting: Nesting): boolean {
  const names = Object.keys(a);
  if (names.length !== Object.keys(b).length) return false;
  // With `for…in`, V8 keeps deoptimizing this function at `b[name]` (seen on Node 26 with `--trace-deopt`).
  for (let i = 0; i < names.length; i++) {
    const name = names[i]!;
    const x = a[name];
    if (x === undefined && !Object.hasOwn(b, name)) return false;
    if (typeof x === 'object' && x !== b[name] && !(Object.hasOwn(b, name) && equalValues(x, b[name], nesting)))
      return false;
  }
  return true;
}

/** Fast path: true if a primitive field differs, as between most versions of a row. Allocates no lists. */
function differPlainly(a: Fields, b: Fields): boolean {
  for (const name in a) {
    const x = a[name];
    const y = b[name];
    // `===` does not distinguish 0 from −0.
    if ((x !== y || x === 0) && typeof x !== 'object' && !Object.is(x, y)) return true;
  }
  return false;
}
