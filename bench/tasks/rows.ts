import { NAMESPACES, PRIORITIES, STATUSES, type Row } from '../peers/rows.js';

const TAGS = Array.from({ length: 40 }, (_, i) => `tag${i}`);
const bytes = Buffer.alloc(12);

/**
 * The i-th row, similar to those of `bench/peers`. It is computed from `i`, so that the rows need not be in
 * memory beside the store. Ids and names are unique and pseudo-random.
 */
export function rowOf(i: number): Row {
  const [a, b] = [mix(i + 1), mix(i ^ 0x5bd1e995)];
  // An array that grows would have spare capacity.
  const tags = Array.from({ length: b & 3 }, (_, k) => TAGS[((b >>> (8 + k)) + 13 * k) % TAGS.length]!);
  return {
    id: idOf(i),
    namespace: NAMESPACES[a % NAMESPACES.length]!,
    name: textOf(b, a, 8),
    status: STATUSES[(a >>> 8) % STATUSES.length]!,
    priority: (b >>> 4) % PRIORITIES,
    createdAt: 1_700_000_000_000 + i * 37 + (a % 37),
    tags,
  };
}

/** The id of the i-th row, as a new string. */
export function idOf(i: number): string {
  return textOf(mix(i), mix(i + 0x9e37), 12);
}

/** Formats two numbers and their combination as hexadecimal digits. */
function textOf(first: number, second: number, length: number): string {
  bytes.writeUInt32BE(first, 0);
  bytes.writeUInt32BE(second, 4);
  bytes.writeUInt32BE((first ^ second) >>> 0, 8);
  return bytes.toString('hex', 0, length);
}

/** A bijection of the numbers below 2^32. */
function mix(i: number): number {
  let x = i | 0;
  x = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return (x ^ (x >>> 16)) >>> 0;
}
