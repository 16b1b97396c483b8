import type { ByteWriter } from '../bytes/byte-writer.js';
import { close, COMMA, LIST, LIST_END } from './record-writer.js';
import { numberToJson, stringToJson } from '../values/plain-json.js';

// Writes JSON strings and numbers byte by byte. For short values, a loop is faster than `encodeInto`, regular
// expressions or concatenation.

/** Strings up to this length are encoded in a loop; measured on Node 26. */
const SHORT = 128;

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
const ZERO = 0x30;

/**
 * Writes a string of JSON with as few escapes as `JSON.stringify`.
 *
 * @returns the offset at which its text begins; −1 if the text has escapes
 */
export function writeJsonString(value: string, to: ByteWriter): number {
  const { length } = value;
  if (length <= SHORT) {
    to.reserve(3 * length + 2);
    const { bytes } = to;
    const start = to.at + 1;
    let at = start;
    bytes[at - 1] = QUOTE;
    let i = 0;
    for (; i < length; i++) {
      const unit = value.charCodeAt(i);
      if (unit < 0x80) {
        if (unit < 0x20 || unit === QUOTE || unit === BACKSLASH) break;
        bytes[at++] = unit;
      } else if (unit < 0x800) {
        bytes[at++] = 0xc0 | (unit >> 6);
        bytes[at++] = 0x80 | (unit & 0x3f);
      } else {
        if (unit >= 0xd800 && unit < 0xe000) break;
        bytes[at++] = 0xe0 | (unit >> 12);
        bytes[at++] = 0x80 | ((unit >> 6) & 0x3f);
        bytes[at++] = 0x80 | (unit & 0x3f);
      }
    }
    if (i === length) {
      bytes[at++] = QUOTE;
      to.at = at;
      return start;
    }
  }
  // The text is long, or has escapes or surrogates.
  const start = to.at + 1;
  const text = stringToJson(value);
  to.text(text);
  return text.length === length + 2 ? start : -1;
}

/** Integers below this are written as two numbers below 10^9. */
const WHOLE_MAX = 1e15;

export function writeJsonNumber(value: number, to: ByteWriter): void {
  if (value > 0 && value < WHOLE_MAX && Math.floor(value) === value) writeWhole(value, to);
  else to.text(numberToJson(value));
}

function writeWhole(value: number, to: ByteWriter): void {
  to.reserve(16);
  if (value < 1e9) return writeDigits(value | 0, digitsOf(value | 0), to);
  const high = Math.floor(value / 1e6);
  writeDigits(high | 0, digitsOf(high | 0), to);
  writeDigits((value - high * 1e6) | 0, 6, to);
}

/** The number of decimal digits of an integer below 10^9. */
function digitsOf(value: number): number {
  let count = 1;
  for (let limit = 10; limit <= value; limit *= 10) count++;
  return count;
}

/** Writes the last `count` decimal digits of an integer. */
function writeDigits(value: number, count: number, to: ByteWriter): void {
  const { bytes, at } = to;
  let rest = value;
  for (let i = at + count - 1; i >= at; i--) {
    const next = (rest / 10) | 0;
    bytes[i] = ZERO + rest - 10 * next;
    rest = next;
  }
  to.at = at + count;
}

/** Writes a list of strings. */
export function writeStrings(value: readonly string[], to: ByteWriter): void {
  const start = to.at;
  for (let i = 0; i < value.length; i++) {
    to.byte(COMMA);
    writeJsonString(value[i]!, to);
  }
  close(to, start, LIST, LIST_END);
}
