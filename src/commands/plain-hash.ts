import { isPlainObject } from '../codecs/values/plain-data.js';

/** Values are hashed only to this depth, so that cyclic ones can be hashed too. */
const DEPTH_MAX = 8;

/** A step of FNV-1a, with a rotation so that high bits count, too. Nodes of all versions must agree on it. */
export function mix(hash: number, word: number): number {
  return Math.imul(((hash << 5) | (hash >>> 27)) ^ word, 0x01000193);
}

/** Hashes the plain data in any value. The order of an object's fields does not count. */
export function hashOf(value: unknown, depth = 0): number {
  if (value === undefined || depth > DEPTH_MAX) return 0;
  let hash = 1;
  if (
    typeof value === 'string' ||
    typeof value === 'number' ||
    typeof value === 'boolean' ||
    typeof value === 'bigint'
  ) {
    const text = String(value);
    for (let i = 0; i < text.length; i++) hash = mix(hash, text.charCodeAt(i));
  } else if (Array.isArray(value)) {
    for (const item of value) hash = mix(hash, hashOf(item, depth + 1));
  } else if (value instanceof Uint8Array) {
    for (const byte of value) hash = mix(hash, byte);
  } else if (value instanceof Date) {
    hash = hashOf(value.getTime());
  } else if (isPlainObject(value)) {
    for (const name in value)
      if (value[name] !== undefined) hash = (hash + mix(hashOf(name), hashOf(value[name], depth + 1))) | 0;
  }
  return hash;
}
