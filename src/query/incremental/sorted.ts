import type { Steps } from '../../platform/async/steps.js';
import { each, type RunMeter } from '../engine/pausing.js';
import type { Comparator } from '../engine/values.js';

/** With more changes than this, one pass over a list is faster than moving its tail for each of them. */
export const SPLICES_MAX = 100;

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

/** Replaces items of a sorted list, if each new one sorts like the old one with its index. Otherwise returns false. */
export function replaceSorted<A>(list: A[], old: readonly A[], items: readonly A[], compare: Comparator<A>): boolean {
  if (items.length !== old.length || items.length > SPLICES_MAX) return false;
  if (items.some((item, i) => compare(item, old[i]!) !== 0)) return false;
  for (const item of items) list[positionOf(list, item, compare)] = item;
  return true;
}

/** Removes items from a sorted list, which must have each of them and no ties. Returns the list, or a new one. */
export function* removeSorted<A>(meter: RunMeter, list: A[], items: readonly A[], compare: Comparator<A>): Steps<A[]> {
  if (items.length > SPLICES_MAX) {
    const isRemoved = new Uint8Array(list.length);
    yield* each(meter, items, (item) => (isRemoved[positionOf(list, item, compare)] = 1));
    return list.filter((_, at) => isRemoved[at] === 0);
  }
  for (const item of items) {
    list.splice(positionOf(list, item, compare), 1);
    if (meter.isDue()) yield;
  }
  return list;
}

/** Inserts items into a sorted list. Returns the list, or a new one. */
export function* insertSorted<A>(meter: RunMeter, list: A[], items: readonly A[], compare: Comparator<A>): Steps<A[]> {
  if (items.length > SPLICES_MAX) return yield* merged(meter, list, yield* meter.sort([...items], compare), compare);
  for (const item of items) {
    list.splice(positionOf(list, item, compare), 0, item);
    if (meter.isDue()) yield;
  }
  return list;
}

/** Merges by binary search, so that most items of a long list are only copied, and never compared. */
function* merged<A>(meter: RunMeter, list: readonly A[], sorted: readonly A[], compare: Comparator<A>): Steps<A[]> {
  const result: A[] = [];
  let copied = 0;
  yield* each(meter, sorted, (item) => {
    const position = positionOf(list, item, compare);
    for (; copied < position; copied++) result.push(list[copied]!);
    result.push(item);
  });
  return result.concat(list.slice(copied));
}
