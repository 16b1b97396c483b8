import { isPlainObject, setOwn } from '../../../codecs/values/plain-data.js';
import type { OldText } from '../targets/erasure-plan.js';
import { WITHOUT_CODEC, type FixedTexts } from './fixed-texts.js';
import { foldCase } from './letter-case.js';
import { isWhole, textFinder, type FindTexts, type Match } from './text-search.js';

type Replacement = Pick<OldText, 'old' | 'by' | 'isExact'>;

/** Values of the same length that have a text at the same position. */
interface SparedValues {
  readonly at: number;
  readonly length: number;
  readonly values: Set<string>;
}

/**
 * Replaces texts in the strings of plain data, at any depth and in any letter case, where they are part of neither a
 * longer word nor a spared value.
 */
export class TextReplacer {
  /** The spellings of each case-folded text. */
  readonly #texts = new Map<string, Replacement[]>();
  readonly #find: FindTexts;
  /** The spared values, by case-folded text, and then by position and length. */
  readonly #spared = new Map<string, Map<string, SparedValues>>();
  readonly #kept: readonly string[];

  /** @param kept whole strings that never change */
  constructor(texts: readonly Replacement[], spared: readonly string[] = [], kept: readonly string[] = []) {
    this.#kept = kept;
    for (const text of texts) this.#texts.getOrInsertComputed(foldCase(text.old), () => []).push(text);
    this.#find = textFinder([...this.#texts.keys()]);
    for (const value of spared.map(foldCase)) for (const match of this.#find(value)) this.#spare(value, match);
  }

  /** True if `replace` would change something. */
  isIn(value: unknown, fixed = WITHOUT_CODEC): boolean {
    return this.#texts.size > 0 && someString(value, fixed, (text) => this.#replaceText(text) !== text);
  }

  /** True if a string has one of the texts, even if it is spared there. */
  occursIn(value: unknown, fixed = WITHOUT_CODEC): boolean {
    return this.#texts.size > 0 && someString(value, fixed, (text) => this.#find(foldCase(text)).length > 0);
  }

  /** Returns the same value if it has none of the texts, and otherwise a copy. */
  replace<A>(value: A, fixed = WITHOUT_CODEC): A {
    return this.isIn(value, fixed) ? (this.#replace(value, fixed) as A) : value;
  }

  #replace(value: unknown, fixed: FixedTexts): unknown {
    if (typeof value === 'string') return fixed.literals.has(value) ? value : this.#replaceText(value);
    if (Array.isArray(value)) return value.map((item) => this.#replace(item, fixed));
    if (!isPlainObject(value)) return value;
    const copy: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value))
      setOwn(copy, fixed.isField(name) ? name : this.#replaceText(name), this.#replace(item, fixed));
    return copy;
  }

  #replaceText(text: string): string {
    if (this.#kept.includes(text)) return text;
    const folded = foldCase(text);
    let replaced = '';
    let end = 0;
    for (const match of this.#find(folded)) {
      const { at, found } = match;
      const spellings = this.#texts.get(found)!;
      const one = spellings.find(({ old }) => text.startsWith(old, at)) ?? spellings.find(({ isExact }) => !isExact);
      if (one === undefined || this.#isSpared(folded, match)) continue;
      replaced += text.slice(end, at) + one.by;
      end = at + found.length;
    }
    return end === 0 ? text : replaced + text.slice(end);
  }

  #spare(value: string, { at, found }: Match): void {
    const { length } = value;
    if (length === found.length) return;
    const groups = this.#spared.get(found) ?? new Map<string, SparedValues>();
    const group = groups.get(`${at} ${length}`) ?? { at, length, values: new Set() };
    group.values.add(value);
    this.#spared.set(found, groups.set(`${at} ${length}`, group));
  }

  #isSpared(folded: string, match: Match): boolean {
    for (const { at, length, values } of this.#spared.get(match.found)?.values() ?? []) {
      const start = match.at - at;
      if (start >= 0 && values.has(folded.slice(start, start + length)) && isWhole(folded, start, length)) return true;
    }
    return false;
  }
}

/** Tests the strings in plain data, and the names of the entries of maps. */
function someString(value: unknown, fixed: FixedTexts, test: (text: string) => boolean): boolean {
  if (typeof value === 'string') return !fixed.literals.has(value) && test(value);
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value)) return value.some((item) => someString(item, fixed, test));
  if (!isPlainObject(value)) return false;
  return Object.keys(value).some(
    (name) => someString(value[name], fixed, test) || (!fixed.isField(name) && test(name)),
  );
}
