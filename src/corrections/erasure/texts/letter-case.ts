const ASCII = /^[\0-\x7f]*$/;
const CASED = /\p{Changes_When_Casemapped}/gu;

/** No letter above this code point has another case (Unicode 16). */
const CASED_MAX = 0x1ffff;

/** Makes texts equal that differ only in letter case. Each character keeps its position. */
export function foldCase(text: string): string {
  return ASCII.test(text) ? text.toLowerCase() : text.replace(CASED, foldCharacter);
}

function foldCharacter(character: string): string {
  // The lower case of İ has two code points.
  if (character === 'İ') return 'i';
  // Fold through upper case, which ς and σ have in common.
  const folded = [character.toUpperCase().toLowerCase(), character.toLowerCase()];
  return folded.find(({ length }) => length === character.length) ?? character;
}

let variants: Map<string, string[]> | undefined;

/** All characters that are folded to the given one, including itself. */
export function caseVariants(folded: string): readonly string[] {
  variants ??= allVariants();
  return variants.get(folded) ?? [folded];
}

function allVariants(): Map<string, string[]> {
  const all = new Map<string, string[]>();
  for (let code = 0; code <= CASED_MAX; code++) {
    const character = String.fromCodePoint(code);
    const folded = foldCase(character);
    if (folded !== character) all.set(folded, [...(all.get(folded) ?? [folded]), character]);
  }
  return all;
}
