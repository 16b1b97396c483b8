import { binarySearch } from '../../../platform/collections/binary-search.js';

export interface Match {
  readonly at: number;
  readonly found: string;
}

/** Finds texts in a string, where they are not part of a longer word. The matches do not overlap. */
export type FindTexts = (text: string) => readonly Match[];

const NO_MATCHES: readonly Match[] = [];

/** Above this many texts, a regular expression is slow to compile: about half a second for 10,000 texts. */
const PATTERN_TEXTS_MAX = 1000;

/** V8 refuses a regular expression with a much longer text as too large. */
const PATTERN_LENGTH_MAX = 1000;

/** Letters of scripts without spaces between words, or that add endings to names. Each can begin a word. */
const UNSPACED = `[${['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
  .map((script) => String.raw`\p{scx=${script}}`)
  .join('')}]`;
const LETTER = String.raw`(?!${UNSPACED})[\p{L}\p{N}]`;
/** URL and JSON escape sequences. They count as word boundaries, even if they end with a letter. */
const ESCAPE = String.raw`%[\dA-Fa-f]{2}|\\[bfnrt]|\\u[\dA-Fa-f]{4}`;
const START = `(?:(?<!${LETTER})|(?<=${ESCAPE}))`;
const END = `(?!${LETTER})`;

export function textFinder(texts: readonly string[]): FindTexts {
  const fitsPattern = texts.length <= PATTERN_TEXTS_MAX && texts.every(({ length }) => length <= PATTERN_LENGTH_MAX);
  return fitsPattern ? finderByPattern(texts) : finderByWord(texts);
}

export function finderByPattern(texts: readonly string[]): FindTexts {
  if (texts.length === 0) return () => NO_MATCHES;
  const alternatives = longestFirst(texts).map(escapeForPattern).join('|');
  const compiled = new RegExp(`${START}(?:${alternatives})${END}`, 'gu');
  // Test without word boundaries first: that is much faster, and most strings contain none of the texts.
  const anywhere = new RegExp(alternatives, 'u');
  return (text) =>
    anywhere.test(text) ? Array.from(text.matchAll(compiled), (one) => ({ at: one.index, found: one[0] })) : NO_MATCHES;
}

/** Finds texts by their first words, in a time that grows with the logarithm of their number. */
export function finderByWord(texts: readonly string[]): FindTexts {
  /** By first word and its position, the texts in ascending order. */
  const byWord = new Map<string, Map<number, string[]>>();
  for (const found of texts.toSorted()) {
    const [word] = wordsIn(found);
    if (word === undefined) continue;
    const groups = byWord.getOrInsertComputed(word[0], () => new Map());
    groups.getOrInsertComputed(word.index, () => []).push(found);
  }
  return (text) => {
    const matches: Match[] = [];
    let end = 0;
    for (const word of wordsIn(text)) {
      let match: Match | undefined;
      for (const [wordAt, group] of byWord.get(word[0]) ?? []) {
        const at = word.index - wordAt;
        const found = at < end ? '' : longestAt(text, at, group);
        if (found.length > (match?.found.length ?? 0)) match = { at, found };
      }
      if (match === undefined) continue;
      matches.push(match);
      end = match.at + match.found.length;
    }
    return matches;
  };
}

/** The longest of the sorted texts that matches at `at` on word boundaries; '' if there is none. */
function longestAt(text: string, at: number, sorted: readonly string[]): string {
  const lastUpTo = (bound: string): string | undefined =>
    sorted[binarySearch(0, sorted.length, (i) => sorted[i]! > bound) - 1];
  let rest = text.slice(at);
  for (let found = lastUpTo(rest); found !== undefined; found = lastUpTo(rest)) {
    let common = 0;
    while (common < found.length && found[common] === rest[common]) common++;
    if (common === found.length && isWhole(text, at, common)) return found;
    // Any other text that is a prefix of `rest` is also a prefix of `found`.
    rest = rest.slice(0, Math.min(common, found.length - 1));
  }
  return '';
}

/** True if a part of a text neither begins nor ends within a word. */
export function isWhole(text: string, at: number, length: number): boolean {
  return isAt(STARTS, text, at) && isAt(ENDS, text, at + length);
}

/** A regular expression that matches exactly this text. */
export function escapeForPattern(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|/]/g, String.raw`\$&`);
}

/** Sorts by descending length, so that the longest of several matches at one position wins. */
function longestFirst(texts: readonly string[]): string[] {
  return texts.toSorted((a, b) => b.length - a.length);
}

const WORDS = new RegExp(String.raw`${ESCAPE}|(?=\p{L})${UNSPACED}|(?:${LETTER})+`, 'gu');
const STARTS = new RegExp(START, 'uy');
const ENDS = new RegExp(END, 'uy');

function* wordsIn(text: string): Generator<RegExpExecArray> {
  for (const word of text.matchAll(WORDS)) if (!/^[%\\]/.test(word[0])) yield word;
}

/** True if `pattern` matches at the position `at`. @param pattern must have the sticky flag */
function isAt(pattern: RegExp, text: string, at: number): boolean {
  pattern.lastIndex = at;
  return pattern.test(text);
}
