// In development, callers get copies of the bytes that production shares with them. Bytes cannot be frozen, and a
// subclass or a proxy would fail comparisons in tests. So a copy is compared with its original: when it is returned
// again, and in a microtask after it was returned. A Date is copied in the same way, unless it is read-only.

import { fieldMap } from '../../platform/collections/field-map.js';
import { shareDate } from './read-only-dates.js';
import { equalPlain } from './equality.js';
import { warnOfModified, type Watcher } from './modified-copies.js';
import { setOwn } from './plain-data.js';
import { isDate } from './is-date.js';

type Fields = Readonly<Record<string, unknown>>;

interface Copy {
  readonly value: object;
  /** Receives mutation warnings. Undefined if mutation is harmless in production, or an enclosing copy is watched. */
  watcher: Watcher | undefined;
}

/** By stored object: the copy that callers get, so that reading a row twice gives the same object. */
const copies = /* @__PURE__ */ fieldMap<object, Copy>();

/** The most copies that one microtask checks. A sample is enough, as a loop that mutates rows usually mutates all. */
const RECENT_MAX = 64;

/** A ring buffer of the objects whose copies were returned last. `returnedCount` counts them since the last check. */
const recent: unknown[] = [];
let returnedCount = 0;

/**
 * Returns stored data in a form through which a caller cannot change them, for development mode: frozen, and with
 * copies of mutable Dates and bytes, which cannot be frozen. Data without those are returned as they are.
 */
export function protect<A>(value: A): A {
  return protectWatched(value, undefined);
}

/** As `protect`, for an object that production shares with callers. Warns whenever its copy is modified. */
export function protectWatched<A>(value: A, watcher: Watcher | undefined): A {
  const copy = protectedForm(value, watcher);
  if (copy !== value) compareSoon(value);
  return copy;
}

function compareSoon(value: unknown): void {
  // Uses a promise, because the purity guard forbids `queueMicrotask` inside a fold.
  if (returnedCount === 0) void Promise.resolve().then(compareRecent);
  recent[returnedCount++ % RECENT_MAX] = value;
}

function compareRecent(): void {
  returnedCount = 0;
  for (const value of recent.splice(0)) protectedForm(value);
}

function protectedForm<A>(value: A, watcher?: Watcher): A {
  if (typeof value !== 'object' || value === null) return value;
  if (isDate(value)) return shareDate(value) as A;
  if (value instanceof Uint8Array) return new Uint8Array(value) as A;
  const known = copies.get(value);
  if (known !== undefined) {
    known.watcher ??= watcher;
    if (isUnmodified(known, value)) return known.value as A;
    if (known.watcher !== undefined) warnOfModified(known.watcher, value, known.value);
  }
  const copy = Array.isArray(value) ? withProtectedItems(value) : withProtectedFields(value as Fields);
  if (copy !== value) copies.set(value, { value: copy, watcher: known?.watcher ?? watcher });
  return Object.freeze(copy) as A;
}

function isUnmodified({ value: copy, watcher }: Copy, stored: object): boolean {
  if (watcher === undefined || Array.isArray(stored)) return equalPlain(copy, stored);
  // The store never changes a watched object, and its copy is frozen. So only the objects in them can differ.
  for (const name in stored) {
    const item = (stored as Fields)[name];
    if (typeof item === 'object' && item !== null && !equalPlain((copy as Fields)[name], item)) return false;
  }
  return true;
}

function withProtectedItems(items: readonly unknown[]): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let i = 0; i < items.length; i++) {
    const stored = items[i];
    if (typeof stored !== 'object') continue;
    const item = protectedForm(stored);
    if (item === stored) continue;
    copy ??= [...items];
    copy[i] = item;
  }
  return copy ?? items;
}

function withProtectedFields(fields: Fields): object {
  let copy: Record<string, unknown> | undefined;
  for (const name in fields) {
    const stored = fields[name];
    if (typeof stored !== 'object') continue;
    const item = protectedForm(stored);
    if (item === stored) continue;
    copy ??= { ...fields };
    setOwn(copy, name, item);
  }
  return copy ?? fields;
}
