import { readAscii } from '../bytes/ascii.js';

/** A cache of recently read short strings, so that rows share frequent values such as states and categories. */
const recent: string[] = Array.from({ length: 1024 }, () => '');

/** The maximum length of a cached string. Longer strings rarely repeat. */
const SHARED_MAX = 12;

/**
 * Reads a short string at `at` through the cache. Its encoding takes `length + 1` bytes. Returns undefined if the
 * string is too long, is not ASCII, or extends past `end`.
 */
export function readSharedText(bytes: Uint8Array, at: number, end: number): string | undefined {
  // The length, doubled by zig-zag encoding. It takes one byte if it is short.
  const doubled = at < end ? bytes[at]! : Infinity;
  if (doubled > 2 * SHARED_MAX || (doubled & 1) !== 0) return undefined;
  const length = doubled >> 1;
  if (at + 1 + length > end) return undefined;
  const slot = slotOf(bytes, at + 1, length);
  if (isAt(recent[slot]!, bytes, at + 1, length)) return recent[slot];
  const text = readAscii(bytes, at + 1, length);
  if (text !== undefined) recent[slot] = text;
  return text;
}

/** A hash (FNV-1a) of some bytes, as an index of `recent`. */
function slotOf(bytes: Uint8Array, from: number, length: number): number {
  let hash = length;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ bytes[from + i]!, 0x01000193);
  return (hash ^ (hash >>> 15)) & (recent.length - 1);
}

/** True if some bytes are `text`, which is ASCII. */
function isAt(text: string, bytes: Uint8Array, from: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[from + i]) return false;
  return true;
}
