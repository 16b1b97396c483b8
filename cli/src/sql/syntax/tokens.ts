import { scanSync, type ScanToken } from 'libpg-query';

import type { Place } from '../refusal.js';

const COMMENTS = new Set(['SQL_COMMENT', 'C_COMMENT']);

/** The tokens that end a select list. */
const AFTER_SELECT_LIST = new Set('; from into where group having window order limit offset fetch for'.split(' '));

/** After these tokens comes a name, even if it is spelled like a keyword. */
const BEFORE_NAME = new Set(['as', '.']);

/** PostgreSQL truncates names to NAMEDATALEN - 1 bytes, at the end of a character. */
const MAX_NAME_BYTES = 63;
const MAX_CHARACTER_BYTES = 4;

/**
 * The tokens of a statement. They have what PostgreSQL's syntax tree lacks: names as they were typed, the ends of
 * expressions, and the places of clauses. A location is a number of bytes in UTF-8, as in the tree.
 */
export class Tokens {
  readonly #text: string;
  readonly #bytes: Buffer;
  readonly #tokens: readonly ScanToken[];

  constructor(text: string) {
    this.#text = text;
    this.#bytes = Buffer.from(text);
    this.#tokens = scanSync(text).tokens.filter(({ tokenName }) => !COMMENTS.has(tokenName));
  }

  place(location = 0): Place {
    const bytes = this.#bytes;
    return {
      text: this.#text,
      // Computed on demand: it takes linear time, and only errors read it.
      get index() {
        return bytes.toString('utf8', 0, Math.max(0, location)).length;
      },
    };
  }

  /** The first token at or after a location. */
  at(location = 0): ScanToken | undefined {
    return this.#tokens[this.#indexAt(location)];
  }

  /** The location of the first such keyword at or after a location; that location if there is none. */
  findKeyword(location: number, keyword: string): number {
    const tokens = this.#tokens.slice(this.#indexAt(location));
    return tokens.find(({ text }) => text.toLowerCase() === keyword)?.start ?? location;
  }

  /** True if two locations are within the same number of parentheses. */
  haveSameDepth(a: number, b: number): boolean {
    const between = this.#tokens.slice(this.#indexAt(Math.min(a, b)), this.#indexAt(Math.max(a, b)));
    const count = (symbol: string): number => between.filter(({ text }) => text === symbol).length;
    return count('(') === count(')');
  }

  /** Names that follow each other from a location on, as they were typed. The tree has them in lower case. */
  spell(location: number, names: readonly string[]): readonly string[] {
    let next = this.#indexAt(location);
    return names.map((name) => {
      while (next < this.#tokens.length && !isSpellingOf(this.#tokens[next]!, name)) next++;
      const token = this.#tokens[next];
      next++;
      return token === undefined ? name : nameIn(token);
    });
  }

  /** The entry of a select list that begins at a location: its text, and the name that its last token spells. */
  selectListEntry(location: number): { readonly text: string; readonly lastName: string } {
    const last = this.#lastOfEntry(this.#indexAt(location));
    return { text: this.#bytes.toString('utf8', location, last.end), lastName: nameIn(last) };
  }

  #lastOfEntry(first: number): ScanToken {
    let openParentheses = 0;
    // The token in lower case; empty if it is in the place of a name.
    let word = '';
    for (let index = first; ; index++) {
      const token = this.#tokens[index]!;
      word = BEFORE_NAME.has(word) ? '' : token.text.toLowerCase();
      if (word === '(') openParentheses++;
      if (word === ')') openParentheses--;
      const next = this.#tokens[index + 1];
      if (next === undefined) return token;
      if (openParentheses === 0 && endsEntry(word, next.text.toLowerCase())) return token;
    }
  }

  /** The index of the first token at or after a location. */
  #indexAt(location: number): number {
    let low = 0;
    let high = this.#tokens.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#tokens[middle]!.start < location) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** True if an entry of a select list ends between two tokens that are outside its parentheses. */
function endsEntry(word: string, nextWord: string): boolean {
  if (nextWord === ',' || nextWord === ')') return true;
  const isDistinctFrom = word === 'distinct' && nextWord === 'from';
  return AFTER_SELECT_LIST.has(nextWord) && !BEFORE_NAME.has(word) && !isDistinctFrom;
}

function nameIn({ text }: ScanToken): string {
  return text.startsWith('"') ? text.slice(1, -1).replaceAll('""', '"') : text;
}

function isSpellingOf(token: ScanToken, name: string): boolean {
  const typed = nameIn(token).toLowerCase();
  const parsed = name.toLowerCase();
  if (typed === parsed) return true;
  const mayBeTruncated = Buffer.byteLength(name) > MAX_NAME_BYTES - MAX_CHARACTER_BYTES;
  return mayBeTruncated && typed.startsWith(parsed);
}
