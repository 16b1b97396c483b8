import { scanSync, type ScanToken } from 'libpg-query';

import type { Place } from '../refusal.js';

/** The tokens that end the columns of a `select`. */
const AFTER_COLUMNS = new Set('; from into where group having window order limit offset fetch for'.split(' '));

/** PostgreSQL cuts names to NAMEDATALEN - 1 bytes, at the end of a character. */
const NAME_BYTES = 63;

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
    this.#tokens = scanSync(text).tokens.filter(({ tokenName }) => !tokenName.endsWith('_COMMENT'));
  }

  place(location = 0): Place {
    const bytes = this.#bytes;
    return {
      text: this.#text,
      // Only errors read it.
      get index() {
        return bytes.toString('utf8', 0, Math.max(0, location)).length;
      },
    };
  }

  /** The first token at or after a location. */
  at(location = 0): ScanToken | undefined {
    return this.#tokens[this.#indexAt(location)];
  }

  /** The location of the first of some keywords at or after a location; that location if there is none. */
  find(location: number, ...keywords: readonly string[]): number {
    const tokens = this.#tokens.slice(this.#indexAt(location));
    return tokens.find(({ text }) => keywords.includes(text.toLowerCase()))?.start ?? location;
  }

  /** Names that follow each other from a location on, as they were typed. The tree has them in lower case. */
  spell(location: number, names: readonly string[]): readonly string[] {
    let next = this.#indexAt(location);
    return names.map((name) => {
      while (next < this.#tokens.length && !isSpellingOf(this.#tokens[next]!, name)) next++;
      const token = this.#tokens[next++];
      return token === undefined ? name : nameIn(token);
    });
  }

  /** The text of the column of a `select` that begins at a location, and the name that its last token spells. */
  column(location: number): { readonly text: string; readonly lastName: string } {
    const first = this.#indexAt(location);
    let end = first;
    for (let depth = 0; end < this.#tokens.length; end++) {
      const { text } = this.#tokens[end]!;
      if (depth === 0 && end > first && this.#endsColumn(end)) break;
      depth += text === '(' ? 1 : text === ')' ? -1 : 0;
    }
    const last = this.#tokens[end - 1]!;
    return { text: this.#bytes.toString('utf8', location, last.end), lastName: nameIn(last) };
  }

  #endsColumn(index: number): boolean {
    const [before, word] = [index - 1, index].map((i) => this.#tokens[i]!.text.toLowerCase());
    // After these, a keyword is a name, or a part of `is distinct from`.
    const isName = before === 'as' || before === '.' || before === 'distinct';
    return word === ',' || word === ')' || (AFTER_COLUMNS.has(word!) && !isName);
  }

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

function nameIn({ text }: ScanToken): string {
  return text.startsWith('"') ? text.slice(1, -1).replaceAll('""', '"') : text;
}

function isSpellingOf(token: ScanToken, name: string): boolean {
  const typed = nameIn(token).toLowerCase();
  const parsed = name.toLowerCase();
  return typed === parsed || (Buffer.byteLength(name) > NAME_BYTES - 4 && typed.startsWith(parsed));
}
