import { plainToJson } from '../../../core/facade.js';
import type { Row } from '../access/policy.js';

/** The hash and size of a row's JSON. They are computed without encoding: a resuming client needs few of its rows. */
export interface RowMeasure {
  /** The hash does not depend on the order of properties. */
  readonly hash: number;
  /** The length in UTF-8, or a little more. */
  readonly bytes: number;
}

/** Measures the JSON of a row without some fields, in a fraction of the time that writing it takes. */
export function measureRow(row: Row, omitted: readonly string[]): RowMeasure {
  const size = { bytes: 0 };
  return { hash: hashFields(row, omitted, size), bytes: size.bytes };
}

/** A running total. The functions below add to it as they hash. */
interface Size {
  bytes: number;
}

const NONE: readonly string[] = [];

/** The hash seed for each kind of value, and the FNV-1a prime. */
const STRING = 0x811c9dc5 | 0;
const OTHER = 1;
const LIST = 2;
const PRIME = 0x01000193;

function hashValue(value: unknown, size: Size): number {
  if (typeof value === 'string') {
    size.bytes += 2;
    return hashText(value, STRING, size);
  }
  if (Array.isArray(value)) return hashItems(value, size);
  const hasFields =
    typeof value === 'object' && value !== null && !(value instanceof Date || value instanceof Uint8Array);
  return hasFields ? hashFields(value as Row, NONE, size) : hashText(plainToJson(value), OTHER, size);
}

function hashItems(items: readonly unknown[], size: Size): number {
  let hash = LIST;
  for (let i = 0; i < items.length; i++) hash = spread(hash + hashValue(items[i], size));
  size.bytes += 2 + items.length;
  return hash;
}

function hashFields(fields: Row, omitted: readonly string[], size: Size): number {
  let sum = 0;
  for (const name in fields) {
    const value = fields[name];
    if (value === undefined || omitted.includes(name)) continue;
    sum = (sum + hashText(name, hashValue(value, size), size)) | 0;
    // Two quotes, a colon and a comma.
    size.bytes += 4;
  }
  // The braces. The last comma leaves room for the `$` that escapes a name.
  size.bytes += 2;
  return spread(sum);
}

function hashText(text: string, start: number, size: Size): number {
  let hash = start;
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    hash = Math.imul(hash ^ unit, PRIME);
    if (unit >= 0x80) bytes += 2;
    else if (unit < 0x20) bytes += hasShortEscape(unit) ? 1 : 5;
    else if (unit === 0x22 || unit === 0x5c) bytes++;
  }
  size.bytes += bytes;
  return spread(hash);
}

/** `JSON.stringify` writes these as `\b`, `\t`, `\n`, `\f` and `\r`, and other control characters as `\u0000`. */
function hasShortEscape(unit: number): boolean {
  return unit >= 0x08 && unit <= 0x0d && unit !== 0x0b;
}

/** Spreads the bits of a hash, because hashes are added up. */
function spread(hash: number): number {
  const mixed = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return mixed ^ (mixed >>> 13);
}
