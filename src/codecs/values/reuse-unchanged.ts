import { equalPlain } from './equality.js';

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
    if (equalPlain(old, value) && Object.hasOwn(before, name)) (after as Record<string, unknown>)[name] = old;
  }
}
