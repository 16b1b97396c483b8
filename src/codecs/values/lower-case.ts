import { LOWER_CASE_RANGES } from './lower-case-table.js';

let mappings: ReadonlyMap<number, string> | undefined;

/** Expands the table to code points, because searching its ranges is several times slower. */
function expandRanges(): ReadonlyMap<number, string> {
  const lower = new Map<number, string>();
  let last = 0;
  for (const [gap, span, step, delta] of LOWER_CASE_RANGES) {
    const first = last + gap;
    last = first + span;
    for (let point = first; point <= last; point += step) lower.set(point, String.fromCodePoint(point + delta));
  }
  return lower;
}

/**
 * Lower-cases text by a fixed table, so that replicas agree although their platforms have different Unicode versions.
 *
 * Each code point is replaced by its simple lower-case mapping in Unicode, regardless of language and context. So Σ
 * becomes σ even at the end of a word, where the platform writes ς; İ becomes i, without a combining dot; I becomes i,
 * not the Turkish ı. Everything else stays: ß, digits, lone surrogates. This is not case folding: σ and ς stay
 * different. Lower-casing the result again does not change it.
 */
export function lowerCase(text: string): string {
  let ascii = 0;
  while (ascii < text.length && text.charCodeAt(ascii) < 0x80) ascii++;
  // For ASCII, all platforms agree, and their own function is faster.
  if (ascii === text.length) return text.toLowerCase();

  mappings ??= expandRanges();
  let result = text.slice(0, ascii).toLowerCase();
  let kept = ascii;
  for (let i = ascii; i < text.length; i++) {
    const point = text.codePointAt(i)!;
    const size = point > 0xffff ? 2 : 1;
    const lower = mappings.get(point);
    if (lower !== undefined) {
      result += text.slice(kept, i) + lower;
      kept = i + size;
    }
    i += size - 1;
  }
  return result + text.slice(kept);
}
