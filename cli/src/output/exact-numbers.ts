const DECIMAL = /^[+-]?(\d*)\.?(\d*)(?:e([+-]?\d+))?$/i;

/** Any decimal number of up to 15 digits survives as a double (IEEE 754), if it has no large exponent. */
const MAY_BE_ROUNDED = /[\d.]{16}|\d[eE][+-]?\d{3}/;

const STRING_OR_BRACKET = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]/g;

/** Twice the depth at which a row is refused, so that a value which was cut off is still refused. */
const DEPTH_KEPT = 512;

/** Whether the number that a decimal text becomes is written with the same digits again. */
export function keepsItsDigits(text: string): boolean {
  if (!MAY_BE_ROUNDED.test(text)) return true;
  const number = Number(text);
  if (!Number.isFinite(number)) return false;
  if (printsAs(number, text)) return true;
  const given = canonical(text);
  // Many programs write doubles with 17 digits, such as 0.10000000000000001. An integer may be an id, though.
  const isInteger = /^[+-]?\d+(\.0*)?$/.test(text);
  return !isInteger && given.digits <= 100 && given.value === canonical(number.toPrecision(given.digits)).value;
}

/** Whether JavaScript prints a finite number with the significant digits of a decimal text. */
export function printsAs(number: number, text: string): boolean {
  return canonical(text).value === canonical(String(number)).value;
}

/** The significant digits and the exponent, which are the same however a number is written. */
function canonical(text: string): { readonly value: string; readonly digits: number } {
  const [, whole = '', fraction = '', exponent = '0'] = DECIMAL.exec(text) ?? [];
  const all = `${whole}${fraction}`;
  const first = all.search(/[1-9]/);
  if (first === -1) return { value: '0', digits: 1 };
  let end = all.length;
  while (all[end - 1] === '0') end--;
  return { value: `${all.slice(first, end)}e${Number(exponent) + whole.length - first}`, digits: end - first };
}

/** A number in JSON that a double may not hold, as it was written. */
export class LongNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Like `JSON.parse`, but returns long numbers as `LongNumber`. A value that is too deep for a row may be cut off. */
export function parseExactJson(text: string): unknown {
  if (!MAY_BE_ROUNDED.test(text)) return JSON.parse(text);
  try {
    return JSON.parse(text, readExactly);
  } catch (error) {
    // With a reviver, `JSON.parse` recurses once it has accepted the syntax, and so can overflow the stack.
    if (!(error instanceof RangeError)) throw error;
    return JSON.parse(cutAtDepth(text, DEPTH_KEPT), readExactly);
  }
}

/** Empties the lists and objects at a depth of valid JSON. */
function cutAtDepth(text: string, limit: number): string {
  const kept: string[] = [];
  let depth = 0;
  let from = 0;
  for (const { 0: token, index } of text.matchAll(STRING_OR_BRACKET)) {
    if (token.startsWith('"')) continue;
    const opens = token === '[' || token === '{';
    if (opens) depth++;
    if (depth === limit && opens) kept.push(text.slice(from, index + 1));
    if (depth === limit && !opens) from = index;
    if (!opens) depth--;
  }
  return kept.join('') + text.slice(from);
}

/** A reviver. For a number, `JSON.parse` passes the text that it has read as `source`. */
function readExactly(_name: string, value: unknown, context?: { readonly source: string }): unknown {
  if (typeof value !== 'number') return value;
  const { source } = context!;
  return Math.abs(value) >= 2 ** 53 || !keepsItsDigits(source) ? new LongNumber(source) : value;
}
