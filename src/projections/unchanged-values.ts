// A fold can ask `before.tags !== after.tags`. Which objects two stored rows share depends on how the row was written,
// and on whether the batch has been decoded since. So a fold gets a `before` that shares exactly the equal values.

import { equalPlain } from '../codecs/values/equality.js';
import { getOwn, isPlainObject, setOwn } from '../codecs/values/plain-data.js';
import type { AnyChange } from '../log/batch.js';

type Fields = Readonly<Record<string, unknown>>;

/** Returns a change in which equal values at the same path of `before` and `after` are the same object. */
export function withUnchangedShared(change: AnyChange): AnyChange {
  const { before, after } = change;
  if (before === undefined || after === undefined) return change;
  const shared = shareFields(before, after);
  return shared === before ? change : { ...change, before: shared };
}

/** Returns `next` if the values are equal. Otherwise returns `old`, or a copy of it with the equal parts of `next`. */
function share(old: unknown, next: unknown): unknown {
  if (equalPlain(old, next)) return next;
  if (Array.isArray(old)) return Array.isArray(next) ? shareItems(old, next) : old;
  return isPlainObject(old) && isPlainObject(next) ? shareFields(old, next) : old;
}

function shareFields(old: Fields, next: Fields): Fields {
  let copy: Record<string, unknown> | undefined;
  for (const name in old) {
    const value = old[name];
    if (typeof value !== 'object') continue;
    const shared = share(value, getOwn(next, name));
    if (shared === value) continue;
    copy ??= { ...old };
    setOwn(copy, name, shared);
  }
  return copy === undefined ? old : Object.freeze(copy);
}

function shareItems(old: readonly unknown[], next: readonly unknown[]): readonly unknown[] {
  let copy: unknown[] | undefined;
  for (let i = 0; i < old.length; i++) {
    const item = old[i];
    if (typeof item !== 'object') continue;
    const shared = share(item, next[i]);
    if (shared === item) continue;
    copy ??= [...old];
    copy[i] = shared;
  }
  return copy === undefined ? old : Object.freeze(copy);
}
