import type { Comparator } from '../engine/values.js';

/** With more changes than this, one pass over a list is faster than moving its tail for each of them. */
const SPLICES_MAX = 100;

/** The position of the first item that is not less than the given one. */
export function positionOf<A>(list: readonly A[], item: A, compare: Comparator<A>): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(list[middle]!, item) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Removes items from a sorted list, which must have each of them and no ties. Returns the list, or a new one. */
export function removeSorted<A>(list: A[], items: readonly A[], compare: Comparator<A>): A[] {
  if (items.length > SPLICES_MAX) {
    const isRemoved = new Uint8Array(list.length);
    for (const item of items) isRemoved[positionOf(list, item, compare)] = 1;
    return list.filter((_, at) => isRemoved[at] === 0);
  }
  for (const item of items) list.splice(positionOf(list, item, compare), 1);
  return list;
}

/** Inserts items into a sorted list. Returns the list, or a new one. */
export function insertSorted<A>(list: A[], items: readonly A[], compare: Comparator<A>): A[] {
  if (items.length > SPLICES_MAX) return merged(list, items.toSorted(compare), compare);
  for (const item of items) list.splice(positionOf(list, item, compare), 0, item);
  return list;
}

/** Merges by binary search, so that most items of a long list are only copied, and never compared. */
function merged<A>(list: readonly A[], sorted: readonly A[], compare: Comparator<A>): A[] {
  const result: A[] = [];
  let copied = 0;
  for (const item of sorted) {
    const position = positionOf(list, item, compare);
    for (; copied < position; copied++) result.push(list[copied]!);
    result.push(item);
  }
  return result.concat(list.slice(copied));
}
