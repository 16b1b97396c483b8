import type { Item, Operator } from './operator.js';

/** A row of a result. `key` is its primary key, or the key of its group: one value, or a list of several. */
export interface ResultRow<R> {
  readonly key: unknown;
  readonly row: R;
}

/** How a list differs from the one before. `from` is a position in the old list and `to` one in the new, from 0. */
export interface ResultChanges<R> {
  /** With the rows as they were. */
  readonly removed: readonly (ResultRow<R> & { readonly from: number })[];
  readonly added: readonly (ResultRow<R> & { readonly to: number })[];
  /** Rows that have left their place in the order. Those that only shift to make room are not listed. */
  readonly moved: readonly (ResultRow<R> & { readonly from: number; readonly to: number })[];
  /** Rows that are in both lists, with other content. They may have moved too. */
  readonly changed: readonly (ResultRow<R> & { readonly to: number })[];
}

type Lists = { readonly [K in keyof ResultChanges<unknown>]: ResultChanges<unknown>[K][number][] };

/** Compares two results by merging them, since both have the same order. */
export function changesBetween(
  old: readonly Item[],
  now: readonly Item[],
  compare: Operator['compare'],
  keyOf: (item: Item) => unknown,
): ResultChanges<unknown> {
  const changes: Lists = { removed: [], added: [], moved: [], changed: [] };
  const left = new Map<unknown, number>();
  const entered: number[] = [];
  const rowOf = (item: Item): ResultRow<unknown> => ({ key: keyOf(item), row: item.value });
  const noteContent = (from: number, to: number): void => {
    if (old[from]!.value !== now[to]!.value) changes.changed.push({ ...rowOf(now[to]!), to });
  };
  for (let from = 0, to = 0; from < old.length || to < now.length;) {
    const a = old[from];
    const b = now[to];
    if (a === b) {
      from = from + 1;
      to = to + 1;
    } else if (a && b && Object.is(a.id, b.id)) noteContent(from++, to++);
    else if (a && (!b || compare(a, b) < 0)) left.set(a.id, from++);
    else entered.push(to++);
  }
  for (const to of entered) {
    const from = left.get(now[to]!.id);
    left.delete(now[to]!.id);
    if (from === undefined) changes.added.push({ ...rowOf(now[to]!), to });
    else {
      changes.moved.push({ ...rowOf(now[to]!), from, to });
      noteContent(from, to);
    }
  }
  for (const from of left.values()) changes.removed.push({ ...rowOf(old[from]!), from });
  return changes;
}

/**
 * Returns the list that changes lead to. Rows that have not changed keep their identity.
 *
 * @example
 * ```ts
 * import { applyChanges } from 'memoir/query';
 *
 * const removed = [{ key: 1, row: 'a', from: 0 }];
 * const added = [{ key: 3, row: 'c', to: 1 }];
 * console.log(applyChanges(['a', 'b'], { removed, added, moved: [], changed: [] })); // [ 'b', 'c' ]
 * ```
 */
export function applyChanges<R>(rows: readonly R[], { removed, added, moved, changed }: ResultChanges<R>): R[] {
  const left = new Set([...removed, ...moved].map(({ from }) => from));
  const entered = new Map([...added, ...moved].map((one) => [one.to, one]));
  const kept = rows.filter((_, from) => !left.has(from));
  let next = 0;
  const result = Array.from({ length: kept.length + entered.size }, (_, to): R =>
    entered.has(to) ? entered.get(to)!.row : kept[next++]!,
  );
  for (const { to, row } of changed) result[to] = row;
  return result;
}
