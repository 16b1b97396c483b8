export interface Match {
  readonly at: number;
  readonly found: string;
}

/** Finds texts in a string, where they are not part of a longer word. The matches do not overlap. */
export type FindTexts = (text: string) => readonly Match[];

const NO_MATCHES: readonly Match[] = [];

/** With more texts, a regular expression gets slow: 30 µs for a short string with 10,000 of them (Node 20). */
const PATTERN_TEXTS_MAX = 1000;

/** V8 refuses a regular expression with a much longer text as too large. */
const PATTERN_LENGTH_MAX = 1000;

/** Letters of scripts without spaces between words, or that add endings to names. Each can begin a word. */
const UNSPACED = `[${['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
  .map((script) => String.raw`\p{scx=${script}}`)
  .join('')}]`;
const LETTER = String.raw`(?!${UNSPACED})[\p{L}\p{N}]`;
/** Characters in web addresses and in JSON. Their last letters are no part of the word that follows. */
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
  // Most strings have none of the texts, which is found out much faster without looking at their ends.
  const anywhere = new RegExp(alternatives, 'u');
  return (text) =>
    anywhere.test(text) ? Array.from(text.matchAll(compiled), (one) => ({ at: one.index, found: one[0] })) : NO_MATCHES;
}

/** Finds texts by their first words, in a time that does not depend on their number. */
export function finderByWord(texts: readonly string[]): FindTexts {
  const byWord = new Map<string, { readonly found: string; readonly wordAt: number }[]>();
  for (const found of longestFirst(texts)) {
    const [word] = wordsIn(found);
    if (word === undefined) continue;
    const known = byWord.get(word[0]);
    if (known === undefined) byWord.set(word[0], [{ found, wordAt: word.index }]);
    else known.push({ found, wordAt: word.index });
  }
  return (text) => {
    const matches: Match[] = [];
    let end = 0;
    for (const word of wordsIn(text)) {
      const match = byWord.get(word[0])?.find(({ found, wordAt }) => {
        const at = word.index - wordAt;
        return at >= end && text.startsWith(found, at) && isWhole(text, at, found.length);
      });
      if (match === undefined) continue;
      const at = word.index - match.wordAt;
      matches.push({ at, found: match.found });
      end = at + match.found.length;
    }
    return matches;
  };
}

/** True if a part of a text neither begins nor ends within a word. */
export function isWhole(text: string, at: number, length: number): boolean {
  return isAt(STARTS, text, at) && isAt(ENDS, text, at + length);
}

/** A regular expression that matches exactly this text. */
export function escapeForPattern(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|/]/g, String.raw`\$&`);
}

/** Of two texts that begin at the same place, the longer one counts. */
function longestFirst(texts: readonly string[]): string[] {
  return texts.toSorted((a, b) => b.length - a.length);
}

const WORDS = new RegExp(String.raw`${ESCAPE}|(?=\p{L})${UNSPACED}|(?:${LETTER})+`, 'gu');
const STARTS = new RegExp(START, 'uy');
const ENDS = new RegExp(END, 'uy');

function* wordsIn(text: string): Generator<RegExpExecArray> {
  for (const word of text.matchAll(WORDS)) if (!/^[%\\]/.test(word[0])) yield word;
}

/** @param pattern a sticky one */
function isAt(pattern: RegExp, text: string, at: number): boolean {
  pattern.lastIndex = at;
  return pattern.test(text);
}
