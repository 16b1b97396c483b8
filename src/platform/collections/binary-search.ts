/**
 * Returns the first integer in [from, end) for which `holds` is true, or `end` if there is none. The predicate must be
 * monotonic, and is never called with `end`.
 */
export function binarySearch(from: number, end: number, holds: (number: number) => boolean): number {
  let low = from;
  let high = end;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
