import type { Excerpt } from './list-edit.js';
import type { Item, Operator } from './operator.js';

/** A row of a result. `key` is its primary key, or the key of its group: one value, or a list of several. */
export interface ResultRow<R> {
  readonly key: unknown;
  readonly row: R;
}

/** The difference between two consecutive results. `from` is an index in the old list, and `to` in the new list. */
export interface ResultChanges<R> {
  /** Rows that have left the result, with their previous content. */
  readonly removed: readonly (ResultRow<R> & { readonly from: number })[];
  readonly added: readonly (ResultRow<R> & { readonly to: number })[];
  /** Rows that have left their place in the order. Those that only shift to make room are not listed. */
  readonly moved: readonly (ResultRow<R> & { readonly from: number; readonly to: number })[];
  /** Rows that are in both lists but whose content has changed. They may have moved too. */
  readonly changed: readonly (ResultRow<R> & { readonly to: number })[];
}

type MutableChanges = { readonly [K in keyof ResultChanges<unknown>]: ResultChanges<unknown>[K][number][] };

/** A whole list, or an excerpt with its positions. */
type Part = Pick<Excerpt, 'items'> & Partial<Excerpt>;

function positionIn({ positions }: Part, index: number): number {
  return positions?.[index] ?? index;
}

/** Compares two results of one query: either as a whole, or by the two excerpts of a `ListEdit`. */
export function changesBetween(
  old: Part,
  now: Part,
  compare: Operator['compare'],
  keyOf: (item: Item) => unknown,
): ResultChanges<unknown> {
  const changes: MutableChanges = { removed: [], added: [], moved: [], changed: [] };
  const rowOf = (item: Item): ResultRow<unknown> => ({ key: keyOf(item), row: item.value });
  const compareContent = (from: number, to: number): void => {
    const item = now.items[to]!;
    if (old.items[from]!.value !== item.value) changes.changed.push({ ...rowOf(item), to: positionIn(now, to) });
  };
  const { departures, arrivals } = align(old, now, compare, compareContent);
  // A row that is both a departure and an arrival has moved. Other arrivals were added.
  for (const to of arrivals) {
    const item = now.items[to]!;
    const from = departures.get(item.id);
    if (from === undefined) {
      changes.added.push({ ...rowOf(item), to: positionIn(now, to) });
    } else {
      departures.delete(item.id);
      changes.moved.push({ ...rowOf(item), from: positionIn(old, from), to: positionIn(now, to) });
      compareContent(from, to);
    }
  }
  for (const from of departures.values())
    changes.removed.push({ ...rowOf(old.items[from]!), from: positionIn(old, from) });
  return changes;
}

interface Alignment {
  /** The old indexes of the rows that have left their place, by id. */
  readonly departures: Map<unknown, number>;
  /** The new indexes of the rows that were not in that place before. */
  readonly arrivals: readonly number[];
}

/**
 * Walks through two lists together, which works because both are in the same order.
 *
 * @param onReplaced is called for each row that has kept its place, but has a new item
 */
function align(
  oldPart: Part,
  newPart: Part,
  compare: Operator['compare'],
  onReplaced: (from: number, to: number) => void,
): Alignment {
  const old = oldPart.items;
  const now = newPart.items;
  // In excerpts, a row has kept its place only if equally many of the omitted rows come before it.
  const isSamePlace = (from: number, to: number): boolean =>
    positionIn(oldPart, from) - from === positionIn(newPart, to) - to;
  const departures = new Map<unknown, number>();
  const arrivals: number[] = [];
  let from = 0;
  let to = 0;
  while (from < old.length && to < now.length) {
    const oldItem = old[from]!;
    const newItem = now[to]!;
    if (oldItem === newItem || (Object.is(oldItem.id, newItem.id) && isSamePlace(from, to))) {
      if (oldItem !== newItem) onReplaced(from, to);
      from++;
      to++;
    } else if (compare(oldItem, newItem) < 0) {
      departures.set(oldItem.id, from);
      from++;
    } else {
      arrivals.push(to);
      to++;
    }
  }
  for (; from < old.length; from++) departures.set(old[from]!.id, from);
  for (; to < now.length; to++) arrivals.push(to);
  return { departures, arrivals };
}

/**
 * Applies an emission of `changesOf` to the previous list of rows, and returns the new list. Unchanged rows keep their
 * identity.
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
  const departures = new Set([...removed, ...moved].map(({ from }) => from));
  const arrivals = new Map([...added, ...moved].map(({ to, row }) => [to, row]));
  const staying = rows.filter((_, from) => !departures.has(from));
  const result: R[] = [];
  let next = 0;
  for (let to = 0; to < staying.length + arrivals.size; to++) {
    if (arrivals.has(to)) {
      result.push(arrivals.get(to) as R);
    } else {
      result.push(staying[next] as R);
      next++;
    }
  }
  for (const { to, row } of changed) result[to] = row;
  return result;
}
