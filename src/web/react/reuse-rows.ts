import { equalPlain } from '../../core/facade.js';
import type { Reuse } from './result-snapshots.js';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Keeps the objects of unchanged rows from one result of `memoir/query` to the next, also if they have moved. A live
 * query does so by itself, but not for its first result, for the results that a server sends, or when a client runs its
 * commands again.
 */
export function rowReuser(): Reuse {
  /** The replacement of each emitted row, so that each row is compared only once. */
  const replacements = new WeakMap<object, unknown>();

  function reuse(last: unknown, next: unknown): unknown {
    if (Array.isArray(last) && Array.isArray(next)) return reuseItems(last, next);
    if (equalPlain(last, next)) return last;
    if (!hasFields(last) || !hasFields(next)) return next;
    const before = new Map(Object.entries(last));
    const fields = Object.entries(next).map(([name, value]) => [name, reuse(before.get(name), value)] as const);
    return fields.every(([name, value]) => value === next[name]) ? next : Object.fromEntries(fields);
  }

  function reuseItems(last: readonly unknown[], next: readonly unknown[]): readonly unknown[] {
    const known = next.map((item) => replacements.get(item as object) ?? item);
    const before = new Set(last);
    const after = new Set(known);
    const gone = new Map(last.filter((item) => !after.has(item)).map((item) => [textOf(item), item]));
    const items = next.map((item, i) => {
      if (before.has(known[i]) || !hasFields(item)) return known[i];
      const kept = reuse(gone.get(textOf(item)) ?? last[i], item);
      replacements.set(item, kept);
      return kept;
    });
    return items.length === last.length && items.every((item, i) => equalPlain(item, last[i])) ? last : items;
  }

  return reuse;
}

function hasFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Serializes a row, as a lookup key for rows that are probably equal. */
function textOf(row: unknown): string {
  return JSON.stringify(row, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}
