// Whose data are. They are the person's own only by a declared link, or by a field that the caller names in `by`.
// A match of text only widens the search, and lets a refusal advise such a field.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { getOwn, isPlainObject } from '../../../codecs/values/plain-data.js';
import { tupleOf } from '../../../log/batch.js';
import { withWrittenNames } from '../older-schemas/inline-values.js';
import type { ErasurePlan } from '../targets/erasure-plan.js';
import { foldCase } from '../texts/letter-case.js';
import { isCount, namesIn, valueId, valuesIn } from '../texts/plain-values.js';
import { TextReplacer } from '../texts/text-replacer.js';

/** A field that holds an identifier of the person. */
export interface SeenField {
  readonly name: string;
  /** True if it may do so by chance, like a month or a quantity. */
  readonly isDoubtful: boolean;
}

export interface Link {
  /** True if a declared link makes the data the person's own. */
  readonly isOwn: boolean;
  /** What is searched for besides the distinctive texts: all texts and values, only the values, or nothing. */
  readonly search: 'all' | 'values' | 'none';
  /** The data, if they have fields that `by` can name. */
  readonly data?: Row | undefined;
  /** The fields of each reference or declaration that names the erased row itself. */
  readonly via?: readonly (readonly string[])[];
  /** The field that a refusal advises for `by`. */
  readonly seen?: SeenField | undefined;
}

export const OWN: Link = { isOwn: true, search: 'all' };
export const FOREIGN: Link = { isOwn: false, search: 'none' };

/** A number or a single word, which other data have by chance. */
const COMMON = /^"?(?:\p{L}+|[-\d.]+)"?$/u;

/** Recognises the identifiers of a person: the key of the row, its unique values, and the option `texts`. */
export class Links {
  readonly keyParts: readonly string[];
  readonly #table: string;
  readonly #identifiers: ReadonlySet<string>;
  /** Those that match in any letter case, as they do in the search. */
  readonly #folded: ReadonlySet<string>;
  readonly #identifiersInTexts: TextReplacer;
  /** Finds each part of the key within strings. Small numbers are too common to search for. */
  readonly #keyInTexts: readonly TextReplacer[];
  readonly #texts: TextReplacer;

  /** @param texts all erased texts */
  constructor({ spared, keys, texts: olds, patches: [erased] }: ErasurePlan, texts: TextReplacer) {
    this.#table = erased.table.toLowerCase();
    this.#texts = texts;
    this.keyParts = tupleOf(erased.key).map(valueId);
    // The state of a durable operator has its key as JSON.
    this.#identifiers = new Set([...keys, ...keys.map((key) => JSON.stringify(key))]);
    const inTexts = keys.filter((key) => !COMMON.test(key)).map((old) => ({ old, by: '' }));
    const inAnyCase = olds.filter(({ old, isExact }) => isExact !== true && keys.includes(old) && !isCommon(old));
    this.#folded = new Set(inAnyCase.map(({ old }) => foldCase(old)));
    this.#identifiersInTexts = new TextReplacer(inTexts, spared);
    this.#keyInTexts = this.keyParts.map(
      (old) => new TextReplacer(isCount(Number(old)) ? [] : [{ old, by: '', isExact: true }], spared),
    );
  }

  isKey(value: unknown): boolean {
    const parts = tupleOf(value);
    return parts.length === this.keyParts.length && parts.every((part, i) => idOf(part) === this.keyParts[i]);
  }

  /** True if the whole value is an identifier. */
  identifies(value: unknown): boolean {
    if (typeof value === 'string' && this.#folded.has(foldCase(value))) return true;
    return this.isKey(value) || this.#identifiers.has(idOf(value)!);
  }

  /** True if the whole value is an identifier that no other data have by chance. */
  isUnmistakable(value: unknown): boolean {
    return typeof value === 'string' && !COMMON.test(value) && this.identifies(value);
  }

  /** True if one of the fields holds an identifier, or if together they hold a compound key. */
  holds({ data, via = [] }: Link, fields: readonly string[]): boolean {
    if (via.some((names) => names.every((name) => fields.includes(name)))) return true;
    const values = data === undefined ? [] : fields.map((field) => getOwn(data, field));
    return this.isKey(values) || values.some((value) => this.#identifiersIn(value).length > 0);
  }

  /**
   * The link of data that no declaration assigns to the person.
   *
   * @param isInOwnBatch true if the data were written together with the erased row, and no other row of its table
   * @param context what else may mention the person, such as the stream of an event
   */
  of(data: unknown, isInOwnBatch = false, context?: unknown): Link {
    const row = isPlainObject(data) ? withWrittenNames(data) : undefined;
    // Data without fields that consist of identifiers hold nothing of anybody else.
    const items = row === undefined ? [data].flat() : [];
    if (items.length > 0 && items.every((item) => this.identifies(item) && !isCommon(item))) return OWN;
    const seen = row && this.#seenIn(row);
    const values = valuesIn([data, context]);
    const all = [...values, ...namesIn([data, context])];
    const ids = all.map(valueId);
    const hasKey = this.keyParts.every((part, i) => ids.includes(part) || this.#keyInTexts[i]!.isIn(all));
    const isLikely =
      seen?.isDoubtful === false ||
      values.some((value) => this.#identifiers.has(value as string)) ||
      this.#identifiersInTexts.isIn(all) ||
      (isInOwnBatch && (hasKey || this.#texts.isIn(all)));
    return { isOwn: false, search: isLikely ? 'all' : hasKey ? 'values' : 'none', data: row, seen };
  }

  #seenIn(data: Row): SeenField | undefined {
    const seen = Object.entries(data).flatMap(([name, value]) => {
      const held = this.#identifiersIn(value);
      // The name of an entry of a map can be a value of the person, which no error may show.
      if (held.length === 0 || this.#texts.isIn(name)) return [];
      const stem = name.toLowerCase().replace(/_?ids?$/, '');
      const isNamedAfterTable = stem !== '' && this.#table.startsWith(stem);
      return { name, isDoubtful: !isNamedAfterTable && !held.some((one) => this.isUnmistakable(one)) };
    });
    // A field with the key is the most likely to link the next person's data, too.
    const certain = seen.filter(({ isDoubtful }) => !isDoubtful);
    return certain.find(({ name }) => this.isKey(data[name])) ?? certain[0] ?? seen.at(-1);
  }

  #identifiersIn(value: unknown): readonly unknown[] {
    if (this.identifies(value)) return [value];
    return Array.isArray(value) ? value.filter((item) => this.identifies(item)) : [];
  }
}

export function isCommon(value: unknown): boolean {
  return COMMON.test(idOf(value) ?? '');
}

export function isNumeric(value: unknown): boolean {
  return /^-?[\d.]+$/.test(String(idOf(value)));
}

function idOf(value: unknown): string | undefined {
  return valuesIn(value)[0] === value && value !== undefined ? valueId(value) : undefined;
}
