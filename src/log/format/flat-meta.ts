import { ASCII_MAX, readAscii } from '../../codecs/bytes/ascii.js';
import { isInherited } from '../../codecs/values/plain-data.js';
import type { Meta } from '../batch.js';

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
/** JSON must escape the characters below this one. */
const SPACE = 0x20;

const NAMES_MAX = 16;

/** The last name at each position of a `meta`. Most batches have the same names, and never decode them. */
const recentNames: string[] = [];

/**
 * Reads the usual `meta` without `JSON.parse`: an object of short ASCII strings, without escapes or white space.
 * Returns undefined for any other text.
 */
export function readFlatMeta(bytes: Uint8Array, start: number, end: number): Meta | undefined {
  const last = end - 1;
  if (last <= start || bytes[start] !== OPENING_BRACE || bytes[last] !== CLOSING_BRACE) return undefined;
  const meta: Record<string, string> = {};
  if (last === start + 1) return meta;
  for (let at = start + 1, position = 0; position < NAMES_MAX; position++) {
    const name = nameAt(bytes, at, last, position);
    if (name === undefined) return undefined;
    at += name.length + 2;
    const value = bytes[at] === COLON ? stringAt(bytes, at + 1, last) : undefined;
    if (value === undefined) return undefined;
    meta[name] = value;
    at += value.length + 3;
    if (at === last) return meta;
    if (bytes[at++] !== COMMA) return undefined;
  }
  return undefined;
}

function nameAt(bytes: Uint8Array, at: number, end: number, position: number): string | undefined {
  const recent = recentNames[position];
  if (recent !== undefined && isStringAt(bytes, at, recent)) return recent;
  const name = stringAt(bytes, at, end);
  // `plainToJson` escapes with `$`, and an assignment to `__proto__` would set the prototype.
  if (name === undefined || name.startsWith('$') || isInherited(name)) return undefined;
  // V8 interns a property's name. An assignment would have to look any other string up each time.
  recentNames[position] = Object.keys({ [name]: 0 })[0]!;
  return name;
}

function isStringAt(bytes: Uint8Array, at: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (bytes[at + 1 + i] !== text.charCodeAt(i)) return false;
  return bytes[at] === QUOTE && bytes[at + 1 + text.length] === QUOTE;
}

/** Reads a string in quotes that ends before `end`. */
function stringAt(bytes: Uint8Array, at: number, end: number): string | undefined {
  if (bytes[at] !== QUOTE) return undefined;
  const limit = Math.min(end, at + ASCII_MAX + 2);
  for (let i = at + 1; i < limit; i++) {
    const byte = bytes[i]!;
    if (byte === QUOTE) return readAscii(bytes, at + 1, i - at - 1);
    if (byte === BACKSLASH || byte < SPACE) return undefined;
  }
  return undefined;
}
