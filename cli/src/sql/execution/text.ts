// The functions on text of https://www.sqlite.org/lang_corefunc.html. They count code points, or bytes.

const NOT_ASCII = /\P{ASCII}/u;

/** Changes only the letters A to Z. */
export function lower(text: string): string {
  return NOT_ASCII.test(text) ? text.replace(/[A-Z]\p{ASCII}*/gu, (part) => part.toLowerCase()) : text.toLowerCase();
}

/** Changes only the letters a to z. */
export function upper(text: string): string {
  return NOT_ASCII.test(text) ? text.replace(/[a-z]\p{ASCII}*/gu, (part) => part.toUpperCase()) : text.toUpperCase();
}

export function length(value: string | Uint8Array): number {
  if (typeof value !== 'string') return value.length;
  let count = 0;
  for (let index = 0; index < value.length; index += unitsOf(value.codePointAt(index)!)) count++;
  return count;
}

/**
 * @param position 1 is the first character, and -1 the last
 * @param count if it is negative, the result has the characters before the position
 */
export function substr(value: string | Uint8Array, position: number, count = Infinity): string | Uint8Array {
  const start = position < 0 ? length(value) + position : position - 1;
  const from = Math.max(0, Math.min(start, start + count));
  const to = Math.max(0, start, start + count);
  if (typeof value !== 'string') return value.subarray(from, to);
  // In V8, a slice keeps its whole text in memory, which the budget would not know.
  return Buffer.from(value.slice(indexAfter(value, from), indexAfter(value, to))).toString();
}

function indexAfter(text: string, characters: number): number {
  let index = 0;
  for (let count = 0; count < characters && index < text.length; count++) index += unitsOf(text.codePointAt(index)!);
  return index;
}

/** The number of UTF-16 units of a code point. */
export function unitsOf(code: number): number {
  return code > 0xffff ? 2 : 1;
}
