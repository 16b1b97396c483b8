import type { Row } from '../access/policy.js';

/** The named properties of a batch's `meta`; undefined if it has none of them. */
export function visibleMeta(meta: Row, names: readonly string[]): Row | undefined {
  const entries = names.filter((name) => Object.hasOwn(meta, name)).map((name) => [name, meta[name]] as const);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}
