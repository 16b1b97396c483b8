// `JSON.parse` of Node 24 and 26 can return a wrong name for a property whose name has an escape: V8 takes a name from
// an object that it has parsed earlier (https://github.com/nodejs/node/issues/63785). Other names and all values are
// right. So the objects of a text with such a name are built here.

/* oxlint-disable no-restricted-properties */

import { setOwn } from './plain-data.js';

/**
 * As `JSON.parse`, with the right names. All JSON is read through this function.
 *
 * @param readNumber returns the value for the text of each number
 * @throws `SyntaxError`
 */
export function parseJson(text: string, readNumber?: (text: string) => unknown): unknown {
  const parsed: unknown = JSON.parse(text);
  return readNumber !== undefined || hasEscapedName(text) ? build(text, readNumber ?? Number) : parsed;
}

const COLON = /\s*:/y;

function hasEscapedName(json: string): boolean {
  for (let at = json.indexOf('\\'); at !== -1; at = json.indexOf('\\', at)) {
    at = COLON.lastIndex = endOfString(json, at);
    if (COLON.test(json)) return true;
  }
  return false;
}

/** The index after the closing quote. A regular expression would run out of stack on a string with many escapes. */
function endOfString(json: string, from: number): number {
  for (let quote = json.indexOf('"', from); ; quote = json.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (json[quote - 1 - backslashes] === '\\') backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
  }
}

type Container = unknown[] | Record<string, unknown>;

/** Builds the value of valid JSON. It does not recurse, because `JSON.parse` accepts any depth. */
function build(json: string, readNumber: (text: string) => unknown): unknown {
  const tokens = /[[\]{}"]|[\w.+-]+/g;
  const root: unknown[] = [];
  const open: Container[] = [root];
  let name: string | undefined;
  for (let match = tokens.exec(json); match !== null; match = tokens.exec(json)) {
    const [token] = match;
    if (token === ']' || token === '}') {
      open.pop();
      continue;
    }
    if (token === '"') tokens.lastIndex = endOfString(json, tokens.lastIndex);
    const value = valueOf(json.slice(match.index, tokens.lastIndex), readNumber);
    const parent = open.at(-1)!;
    if (Array.isArray(parent)) parent.push(value);
    else if (name === undefined) name = value as string;
    else {
      setOwn(parent, name, value);
      name = undefined;
    }
    if (token === '[' || token === '{') open.push(value as Container);
  }
  return root[0];
}

function valueOf(token: string, readNumber: (text: string) => unknown): unknown {
  if (token === '[') return [];
  if (token === '{') return {};
  return /^[\d-]/.test(token) ? readNumber(token) : JSON.parse(token);
}
