const ANY_TEXT = -1;
const ANY_CHARACTER = -2;
/** An escape character at the end of a pattern. As in SQLite, it matches nothing. */
const NOTHING = -3;

/** Comparisons of characters that count as one step of work. */
const COMPARISONS_PER_STEP = 64;

/** A pattern of `like`. Matching takes at most the product of the two lengths, unlike that of a regular expression. */
export class LikePattern {
  /** Code points and wildcards. */
  readonly #parts: number[] = [];
  readonly #fold: (code: number) => number;

  /** @param foldsAllLetters ignores the case of all letters, as `ilike` does, and not only that of A to Z */
  constructor(pattern: string, escape: string | undefined, foldsAllLetters: boolean) {
    this.#fold = foldsAllLetters ? foldLetter : foldAscii;
    let isEscaped = false;
    for (const character of pattern) {
      const isEscape: boolean = !isEscaped && character === escape;
      const wildcard = isEscaped ? undefined : { '%': ANY_TEXT, _: ANY_CHARACTER }[character];
      if (!isEscape) this.#parts.push(wildcard ?? this.#fold(character.codePointAt(0)!));
      isEscaped = isEscape;
    }
    if (isEscaped) this.#parts.push(NOTHING);
  }

  /** @param spend receives the steps of work, as they are done */
  matches(text: string, spend: (steps: number) => void): boolean {
    const parts = this.#parts;
    spend((text.length + parts.length) / COMPARISONS_PER_STEP);
    let at = 0;
    let part = 0;
    // After a mismatch, the last `%` takes one more character.
    let retryAt = 0;
    let retryPart = -1;
    while (at < text.length) {
      const code = text.codePointAt(at)!;
      if (parts[part] === ANY_TEXT) {
        retryPart = ++part;
        retryAt = at;
        if (part === parts.length) return true;
      } else if (parts[part] === ANY_CHARACTER || parts[part] === this.#fold(code)) {
        at += lengthOf(code);
        part++;
      } else {
        if (retryPart < 0) return false;
        if (part > retryPart) spend((part - retryPart) / COMPARISONS_PER_STEP);
        at = retryAt += lengthOf(text.codePointAt(retryAt)!);
        part = retryPart;
      }
    }
    while (parts[part] === ANY_TEXT) part++;
    return part === parts.length;
  }
}

function lengthOf(code: number): number {
  return code > 0xffff ? 2 : 1;
}

function foldAscii(code: number): number {
  return code >= 0x41 && code <= 0x5a ? code + 0x20 : code;
}

function foldLetter(code: number): number {
  if (code < 0x80) return foldAscii(code);
  const letter = String.fromCodePoint(code);
  // The upper case joins letters with two lower cases, such as σ and ς. That of ß is two letters.
  const upper = letter.toUpperCase();
  return (upper.length === letter.length ? upper : letter).toLowerCase().codePointAt(0)!;
}
