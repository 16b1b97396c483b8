/**
 * The first whole number from `from` on for which a condition holds, which also holds for all greater ones. Returns
 * `end`, without asking, if there is none before it.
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
