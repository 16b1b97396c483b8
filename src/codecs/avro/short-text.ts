import { ASCII_MAX, readAscii } from '../bytes/ascii.js';

/** A cache of recently read short strings, so that rows share frequent values such as states and categories. */
const recent: string[] = Array.from({ length: 1024 }, () => '');

/** The maximum length of a cached string. Longer strings rarely repeat. */
const SHARED_MAX = 12;

/** The bytes of the cached strings, and their lengths: comparing those is faster than reading the strings. */
const recentBytes = new Uint8Array(recent.length * SHARED_MAX);
const recentLengths = new Uint8Array(recent.length);

/**
 * Reads a short string at `at`. Its encoding takes `length + 1` bytes. Returns undefined if the string is too long, is
 * not ASCII, or extends past `end`.
 */
export function readShortText(bytes: Uint8Array, at: number, end: number): string | undefined {
  if (at >= end) return undefined;
  // The length, doubled by zig-zag encoding. It takes one byte if it is short.
  const doubled = bytes[at]!;
  const length = doubled >> 1;
  if (length > ASCII_MAX || (doubled & 1) !== 0 || at + 1 + length > end) return undefined;
  return length > SHARED_MAX ? readAscii(bytes, at + 1, length) : readShared(bytes, at + 1, length);
}

function readShared(bytes: Uint8Array, from: number, length: number): string | undefined {
  const slot = slotOf(bytes, from, length);
  if (isCached(slot, bytes, from, length)) return recent[slot];
  const text = readAscii(bytes, from, length);
  if (text === undefined) return undefined;
  recent[slot] = text;
  recentLengths[slot] = length;
  for (let i = 0; i < length; i++) recentBytes[slot * SHARED_MAX + i] = bytes[from + i]!;
  return text;
}

/** A hash (FNV-1a) of some bytes, as an index of `recent`. */
function slotOf(bytes: Uint8Array, from: number, length: number): number {
  let hash = length;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ bytes[from + i]!, 0x01000193);
  return (hash ^ (hash >>> 15)) & (recent.length - 1);
}

function isCached(slot: number, bytes: Uint8Array, from: number, length: number): boolean {
  if (recentLengths[slot] !== length) return false;
  for (let i = 0; i < length; i++) if (recentBytes[slot * SHARED_MAX + i] !== bytes[from + i]) return false;
  return true;
}
