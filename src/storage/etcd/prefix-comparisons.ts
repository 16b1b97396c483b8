import { GREATER, LESS, VALUE, type Comparison } from './etcd-api.js';

/** etcd has no "greater or equal", so the lower bound is the prefix minus one, followed by these bytes. */
const HIGHEST = new Uint8Array(64).fill(255);

/** Comparisons that hold if a key exists and its value begins with some bytes. etcd compares values as bytes. */
export function hasPrefix(key: string, prefix: Uint8Array): readonly Comparison[] {
  const comparisons: Comparison[] = [];
  const last = prefix.at(-1);
  if (last !== undefined) {
    const rest = last === 0 ? [] : [last - 1, ...HIGHEST];
    comparisons.push({ target: VALUE, result: GREATER, key, value: Uint8Array.of(...prefix.subarray(0, -1), ...rest) });
  }
  const raised = prefix.findLastIndex((byte) => byte < 255);
  if (raised >= 0) {
    const value = Uint8Array.of(...prefix.subarray(0, raised), prefix[raised]! + 1);
    comparisons.push({ target: VALUE, result: LESS, key, value });
  }
  return comparisons;
}
