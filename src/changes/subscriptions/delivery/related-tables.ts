// Orders loads by foreign keys, which a subscriber's target may enforce. A child table refers to its parent table.

import type { Log } from '../../../log/log.js';
import type { References } from '../../../constraints/references/references.js';

/** Limits the synchronous search for changes. */
const SEARCHED_BATCHES_MAX = 1000;

/** Adds the subscribed descendants of `tables`, because emptying a parent would cascade to them or fail. */
export function withChildren(
  references: References,
  tables: readonly string[],
  subscribed: readonly string[],
): ReadonlySet<string> {
  const all = new Set(tables);
  for (const parent of all)
    for (const { table } of references.to(parent)) if (subscribed.includes(table)) all.add(table);
  return all;
}

export function parentsOf(references: References, table: string): readonly string[] {
  return references.from(table).map(({ target }) => target);
}

export function parentsFirst(references: References, tables: readonly string[]): readonly string[] {
  return sorted(tables, (table) => parentsOf(references, table));
}

export function childrenFirst(references: References, tables: readonly string[]): readonly string[] {
  return sorted(tables, (parent) => references.to(parent).map(({ table }) => table));
}

/** The subset of `tables` that may have changed after an offset. */
export function changedAfter(log: Log, offset: number, tables: readonly string[]): readonly string[] {
  if (tables.length === 0 || offset + 1 < log.floor || log.head - offset > SEARCHED_BATCHES_MAX) return tables;
  const changed = new Set<string>();
  for (let next = offset + 1; next <= log.head; next++)
    for (const { table } of log.at(next).changes) changed.add(table);
  return tables.filter((table) => changed.has(table));
}

/** A topological sort. It keeps the order of tables without references, and breaks a cycle where it enters it. */
function sorted(tables: readonly string[], predecessorsOf: (table: string) => readonly string[]): readonly string[] {
  const unvisited = new Set(tables);
  const visit = (table: string): readonly string[] =>
    unvisited.delete(table) ? [...predecessorsOf(table).flatMap(visit), table] : [];
  return tables.flatMap(visit);
}
