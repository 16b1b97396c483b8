import { unitsOf } from './text.js';

// The parts of a pattern are code points, or one of these negative numbers.
/** `%` */
const ANY_TEXT = -1;
/** `_` */
const ANY_CHARACTER = -2;
/** An escape character at the end of a pattern. As in SQLite, it matches nothing. */
const NOTHING = -3;

/** Comparisons of characters that count as one step of work. */
const COMPARISONS_PER_STEP = 64;

/** A pattern of `like`. Matching takes at most the product of the two lengths, unlike that of a regular expression. */
export class LikePattern {
  readonly #parts: number[] = [];
  readonly #fold: (code: number) => number;

  /** @param foldsAllLetters ignores the case of all letters, as `ilike` does, and not only that of A to Z */
  constructor(pattern: string, escape: string | undefined, foldsAllLetters: boolean) {
    this.#fold = foldsAllLetters ? foldLetter : foldAscii;
    let isEscaped = false;
    for (const character of pattern) {
      if (isEscaped) {
        this.#parts.push(this.#literal(character));
        isEscaped = false;
      } else if (character === escape) isEscaped = true;
      else if (character === '%') this.#parts.push(ANY_TEXT);
      else if (character === '_') this.#parts.push(ANY_CHARACTER);
      else this.#parts.push(this.#literal(character));
    }
    if (isEscaped) this.#parts.push(NOTHING);
  }

  /**
   * Each `%` first matches no characters. After a mismatch, the latest `%` takes one more, and the parts after it start
   * again. An earlier `%` never has to take more, because the latest can take those characters instead.
   *
   * @param spend receives the steps of work, as they are done
   */
  matches(text: string, spend: (steps: number) => void): boolean {
    const parts = this.#parts;
    spend((text.length + parts.length) / COMPARISONS_PER_STEP);
    let textIndex = 0;
    let partIndex = 0;
    // Where the text and the pattern continue after the latest `%`.
    let canRetry = false;
    let retryTextIndex = 0;
    let retryPartIndex = 0;
    while (textIndex < text.length) {
      const code = text.codePointAt(textIndex)!;
      const part = parts[partIndex];
      if (part === ANY_TEXT) {
        partIndex++;
        if (partIndex === parts.length) return true;
        canRetry = true;
        retryTextIndex = textIndex;
        retryPartIndex = partIndex;
      } else if (part === ANY_CHARACTER || part === this.#fold(code)) {
        textIndex += unitsOf(code);
        partIndex++;
      } else {
        if (!canRetry) return false;
        const repeatedComparisons = partIndex - retryPartIndex;
        if (repeatedComparisons > 0) spend(repeatedComparisons / COMPARISONS_PER_STEP);
        retryTextIndex += unitsOf(text.codePointAt(retryTextIndex)!);
        textIndex = retryTextIndex;
        partIndex = retryPartIndex;
      }
    }
    while (parts[partIndex] === ANY_TEXT) partIndex++;
    return partIndex === parts.length;
  }

  #literal(character: string): number {
    return this.#fold(character.codePointAt(0)!);
  }
}

function foldAscii(code: number): number {
  const isAToZ = code >= 0x41 && code <= 0x5a;
  return isAToZ ? code + 0x20 : code;
}

function foldLetter(code: number): number {
  if (code < 0x80) return foldAscii(code);
  const letter = String.fromCodePoint(code);
  // Going through upper case unites letters with two lower cases, such as σ and ς.
  const upper = letter.toUpperCase();
  // That does not work for a letter whose upper case is two letters, such as ß.
  const isOneLetter = upper.length === letter.length;
  const lower = isOneLetter ? upper.toLowerCase() : letter.toLowerCase();
  return lower.codePointAt(0)!;
}
