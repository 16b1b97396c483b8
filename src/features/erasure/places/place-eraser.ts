// The rule for all data that no declaration covers:
//
// - They change only if they are the person's own, and the caller has named their place in `eraseIn`.
// - Any value of the person that stays is recorded in `found`. A match of text changes nothing by itself.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Shape } from '../../../codecs/shapes/shape.js';
import { tupleOf } from '../../../log/batch.js';
import { ERASED_TEXT, erasedId, isErasedId } from '../../../log/erasure/erased-ids.js';
import { placeholder } from '../older-schemas/dropped-values.js';
import type { ErasurePlan, FieldValue } from '../targets/erasure-plan.js';
import { WITHOUT_CODEC } from '../texts/fixed-texts.js';
import { isCount, namesIn, valueId, valuesIn } from '../texts/plain-values.js';
import { TextReplacer } from '../texts/text-replacer.js';
import { FoundPlaces, type Site } from './found-places.js';
import { IN_IDS, IN_STREAMS, nameOf, type Place } from './place-names.js';

/** Whether data are the person's. `maybe` means that they have its key, but as a number or a word, maybe by chance. */
export type Link = 'own' | 'maybe' | 'none';

const ONE_WORD = /^\p{L}+$/u;

export class PlaceEraser {
  readonly found = new FoundPlaces();
  /** The texts that are searched for in all data. */
  readonly distinctive: TextReplacer;
  /** Also the short and shared texts, which are searched for only in the person's own data. */
  readonly all: TextReplacer;
  readonly isWholeRow: boolean;
  readonly #eraseIn: ReadonlyMap<string, FieldValue>;
  readonly #identifiers: ReadonlySet<unknown>;
  /** The identifiers that also count within a longer string. A single word, such as "mark", does not. */
  readonly #identifiersInTexts: TextReplacer;
  readonly #keyParts: readonly string[];
  /** Finds each part of the key within strings. Small numbers are too common to search for. */
  readonly #keyInTexts: readonly TextReplacer[];
  readonly #values: ReadonlySet<string>;

  constructor({ texts, spared, keys, values, eraseIn, patches: [erased] }: ErasurePlan) {
    this.distinctive = new TextReplacer(
      texts.filter(({ isEverywhere }) => isEverywhere),
      spared,
    );
    this.all = new TextReplacer(texts, spared);
    this.isWholeRow = erased.fields === undefined;
    this.#eraseIn = new Map(eraseIn.map((one) => [one[0], one]));
    this.#identifiers = new Set(keys);
    const inTexts = keys.filter((key) => !ONE_WORD.test(key)).map((old) => ({ old, by: '' }));
    this.#identifiersInTexts = new TextReplacer(inTexts, spared);
    this.#keyParts = tupleOf(erased.key).map(valueId);
    this.#keyInTexts = this.#keyParts.map(
      (old) => new TextReplacer(isCount(Number(old)) ? [] : [{ old, by: '', isExact: true }], spared),
    );
    this.#values = new Set(values);
  }

  isNamed(place: Place): boolean {
    return this.#eraseIn.has(nameOf(place));
  }

  namesFieldOf(owner: string): boolean {
    return [...this.#eraseIn.keys()].some((place) => place.startsWith(`${owner}.`));
  }

  /** @param isOwnBatch true if the data were written together with the erased row, and no other row of its table */
  linkOf(data: unknown, isOwnBatch = false): Link {
    const values = valuesIn(data);
    const all = [...values, ...namesIn(data)];
    if (values.some((value) => this.#identifiers.has(value)) || this.#identifiersInTexts.isIn(all)) return 'own';
    const ids = all.map(valueId);
    const hasKey = this.#keyParts.every((part, i) => ids.includes(part) || this.#keyInTexts[i]!.isIn(all));
    if (isOwnBatch && (hasKey || this.hasValue(data, 'own'))) return 'own';
    return hasKey ? 'maybe' : 'none';
  }

  hasValue(data: unknown, link: Link, fixed = WITHOUT_CODEC): boolean {
    if ((link === 'own' ? this.all : this.distinctive).isIn(data, fixed)) return true;
    return link !== 'none' && this.#values.size > 0 && valuesIn(data).some((one) => this.#values.has(valueId(one)));
  }

  /** True if undeclared data about a whole row have more than its key and its strings. That may be personal, too. */
  hasUnknownValue(data: unknown, link: Link): boolean {
    const isKnown = (value: unknown): boolean =>
      value === ERASED_TEXT || this.#keyParts.includes(valueId(value)) || this.all.isIn(value);
    return this.isWholeRow && link !== 'none' && !valuesIn(data).every(isKnown);
  }

  /** True if a value is to be erased as a whole. Otherwise, records it if it has an erased value. */
  erases(place: Place, value: unknown, link: Link, site: Site | undefined, fixed = WITHOUT_CODEC): boolean {
    if (!this.hasValue(value, link, fixed)) return false;
    if (link === 'own' && this.isNamed(place)) return true;
    if (site !== undefined) this.found.add(place, site, link === 'own' ? 'eraseIn' : 'keep');
    return false;
  }

  /** True if the person's own data lose a field. With the whole row, they lose it whatever its value is. */
  losesField(place: Place, value: unknown, fixed = WITHOUT_CODEC): boolean {
    return value !== undefined && this.isNamed(place) && (this.isWholeRow || this.hasValue(value, 'own', fixed));
  }

  /** The new value of a field that `losesField`. */
  replacement(place: readonly [string, string], data: Row, shape: Shape): FieldValue {
    const [, field] = place;
    const [, given] = this.#eraseIn.get(nameOf(place))!;
    const value = given === undefined ? placeholder(shape, field, data) : given;
    return value === undefined ? [field] : [field, value];
  }

  /** Erases the person's strings within data that have no fields to name, such as `meta`. */
  withoutTexts<A>(place: string, data: A, link: Link, site: Site, fixed = WITHOUT_CODEC): A {
    if (!this.hasValue(data, link, fixed)) return data;
    const erased = link === 'own' ? this.all.replace(data, fixed) : data;
    if (this.hasValue(erased, link, fixed)) this.found.add(place, site, 'keep');
    if (erased === data || this.isNamed(place)) return erased;
    this.found.add(place, site, 'eraseIn');
    return data;
  }

  /** Erases the id of a transaction or a command. Anybody's may be erased, since its hash still prevents a repeat. */
  id(id: string, site?: Site): string {
    const isFound = !isErasedId(id) && this.hasValue(id, this.linkOf(id));
    return isFound && this.erases(IN_IDS, id, 'own', site) ? erasedId(id) : id;
  }

  /** True if a stream loses its name. It is the person's if an identifier follows its prefix, as in `user-ada`. */
  losesStream(name: string | undefined, site?: Site): boolean {
    if (name === undefined || isErasedId(name) || !this.all.occursIn(name)) return false;
    return this.erases(IN_STREAMS, name, this.linkOf(partsOfStream(name)), site);
  }
}

/** The name of a stream, and what follows its prefix. */
export function partsOfStream(name: string | undefined): readonly unknown[] {
  return [name, name?.replace(/^[\p{L}\p{N}]*./u, '')];
}
