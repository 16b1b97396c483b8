// A batch usually changes few rows of a long result. An edit has these rows with their positions, so that nothing has
// to copy or compare the others.

import type { Edit, Item, Operator } from './operator.js';
import { positionOf } from './sorted.js';

/** Some items of a list, in its order. */
export interface Excerpt {
  readonly items: readonly Item[];
  readonly positions: readonly number[];
}

/** How a list has changed. The items in neither excerpt are in both lists, in the same order. */
export interface ListEdit {
  /** The items that only the old list has. */
  readonly old: Excerpt;
  /** The items that only the new list has. */
  readonly now: Excerpt;
}

/**
 * Finds what an edit of a window has done to its first `limit` items.
 *
 * @param old these items before the edit
 * @param now all items of the window after the edit
 */
export function listEditOf(
  { removed, added }: Edit,
  old: readonly Item[],
  now: readonly Item[],
  limit: number,
  compare: Operator['compare'],
): ListEdit {
  const positionsIn = (list: readonly Item[], items: readonly Item[]): Set<number> =>
    new Set(
      items.flatMap((item) => {
        const at = positionOf(list, item, compare);
        return at < limit && list[at] === item ? at : [];
      }),
    );
  const from = positionsIn(old, removed);
  const to = positionsIn(now, added);
  const length = Math.min(now.length, limit);
  const kept = Math.min(old.length - from.size, length - to.size);
  const excerpt = (list: readonly Item[], end: number, found: Set<number>): Excerpt => {
    // Items also leave or enter at the end, when others push them across the limit.
    for (let at = end - 1; found.size < end - kept; at--) found.add(at);
    const positions = [...found].sort((a, b) => a - b);
    return { items: positions.map((at) => list[at]!), positions };
  };
  return { old: excerpt(old, old.length, from), now: excerpt(now, length, to) };
}

/** True if each new item has the position of an old one. */
function keepsPositions({ old, now }: ListEdit): boolean {
  return old.positions.length === now.positions.length && old.positions.every((at, i) => at === now.positions[i]);
}

/** True if an edit leaves the list of values as it is. */
export function keepsValues(edit: ListEdit): boolean {
  return keepsPositions(edit) && edit.old.items.every(({ value }, i) => value === edit.now.items[i]!.value);
}

/** Changes a list that has one element for each item. */
export function applyEdit<A>(list: A[], edit: ListEdit, elementOf: (item: Item) => A): A[] {
  const { items, positions } = edit.now;
  const isInPlace = keepsPositions(edit);
  if (!isInPlace) for (const at of edit.old.positions.toReversed()) list.splice(at, 1);
  for (const [i, at] of positions.entries()) list.splice(at, isInPlace ? 1 : 0, elementOf(items[i]!));
  return list;
}
