// The rule for all data that no declaration covers:
//
// - They change only if they are the person's own, and the caller has named their place in `eraseIn`.
// - Any value of the person that stays is recorded in `found`. A match of text changes nothing by itself.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Shape } from '../../../codecs/shapes/shape.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { tupleOf } from '../../../log/batch.js';
import { ERASED_TEXT, erasedId, isErasedId } from '../../../log/erasure/erased-ids.js';
import { placeholder } from '../older-schemas/dropped-values.js';
import type { ErasurePlan, ErasedPlace, FieldValue } from '../targets/erasure-plan.js';
import { WITHOUT_CODEC } from '../texts/fixed-texts.js';
import { valueId, valuesIn, withStrings } from '../texts/plain-values.js';
import { TextReplacer } from '../texts/text-replacer.js';
import { FoundPlaces, type Site } from './found-places.js';
import { Links, OWN, type Link, type SeenField } from './links.js';
import { IN_IDS, IN_STREAMS, nameOf, type Place } from './place-names.js';

export class PlaceEraser {
  readonly found = new FoundPlaces();
  /** The texts that are searched for in all data. */
  readonly distinctive: TextReplacer;
  /** Also the short and shared texts, which are searched for only in the person's own data. */
  readonly all: TextReplacer;
  readonly isWholeRow: boolean;
  /** The parts of a key that stays which have an erased text. They are reported only in the row itself. */
  readonly tellingKeyParts: readonly unknown[];
  readonly links: Links;
  readonly #eraseIn: ReadonlyMap<string, ErasedPlace>;
  readonly #values: ReadonlySet<string>;

  constructor(plan: ErasurePlan) {
    const { texts, spared, values, eraseIn, patches } = plan;
    this.isWholeRow = patches[0].fields === undefined;
    const kept = this.isWholeRow ? [] : tupleOf(patches[0].key).map(valueId);
    const everywhere = texts.filter(({ isEverywhere }) => isEverywhere);
    this.distinctive = new TextReplacer(everywhere, spared, kept);
    this.all = new TextReplacer(texts, spared, kept);
    this.tellingKeyParts = kept.filter((part) => this.all.occursIn(part) && new TextReplacer(texts, spared).isIn(part));
    this.links = new Links(plan, this.all);
    this.#eraseIn = new Map(eraseIn.map((one) => [one.place, one]));
    this.#values = new Set(values);
  }

  isNamed(place: Place): boolean {
    return this.#eraseIn.has(nameOf(place));
  }

  namesFieldOf(owner: string): boolean {
    return [...this.#eraseIn.keys()].some((place) => place.startsWith(`${owner}.`));
  }

  /** True if `eraseIn` names the place, and the data are the person's own there. For a field, `by` alone decides. */
  reaches(place: Place, link: Link): boolean {
    const named = this.#eraseIn.get(nameOf(place));
    if (named === undefined) return false;
    const { by = [] } = named;
    return (link.isOwn && (typeof place === 'string' || by.length === 0)) || this.links.holds(link, by);
  }

  hasValue(data: unknown, { search }: Link, fixed = WITHOUT_CODEC): boolean {
    if ((search === 'all' ? this.all : this.distinctive).isIn(data, fixed)) return true;
    return search !== 'none' && this.#values.size > 0 && valuesIn(data).some((one) => this.#values.has(valueId(one)));
  }

  /** True if undeclared data about a whole row have more than its key and its strings. That may be personal, too. */
  hasUnknownValue(data: unknown, { search }: Link): boolean {
    const isKnown = (value: unknown): boolean =>
      value === ERASED_TEXT || this.links.keyParts.includes(valueId(value)) || this.all.isIn(value);
    return this.isWholeRow && search !== 'none' && !valuesIn(data).every(isKnown);
  }

  /** Records data that stay, with the option that would let the call pass. */
  report(place: Place, link: Link, site: Site): void {
    const seen = this.#advisedField(place, link);
    // Own data that stay in a named place are those that its `by` leaves out.
    if (link.isOwn && !this.isNamed(place)) this.found.addOwn(place, site, link.via);
    else this.found.add(place, site, seen === undefined ? 'keep' : 'eraseIn', seen);
  }

  /** True if a value is to be erased as a whole. Otherwise, records it if it has an erased value. */
  erases(place: Place, value: unknown, link: Link, site: Site | undefined, fixed = WITHOUT_CODEC): boolean {
    if (this.reaches(place, link)) return this.hasValue(value, OWN, fixed);
    if (site !== undefined && this.hasValue(value, link, fixed)) this.report(place, link, site);
    return false;
  }

  /** True if data lose a field. With the whole row, the person's own data lose it whatever its value is. */
  losesField(place: Place, value: unknown, link: Link, fixed = WITHOUT_CODEC): boolean {
    return value !== undefined && this.reaches(place, link) && (this.isWholeRow || this.hasValue(value, OWN, fixed));
  }

  /** The new value of a field that `losesField`. */
  replacement(place: readonly [string, string], data: Row, shape: Shape): FieldValue {
    const [, field] = place;
    const { value = placeholder(shape, field, data) } = this.#eraseIn.get(nameOf(place))!;
    return value === undefined ? [field] : [field, value];
  }

  /** Erases the person's strings within data whose fields are no places, such as `meta`, and records what stays. */
  withoutTexts<A>(place: string, data: A, link: Link, site: Site, fixed = WITHOUT_CODEC): A {
    const isReached = this.reaches(place, link);
    if (!this.hasValue(data, isReached ? OWN : link, fixed)) return data;
    const erased = this.isNamed(place) ? this.replace(data, isReached, fixed) : data;
    const seen = this.#advisedField(place, link);
    const isCertain = seen?.isDoubtful === false;
    const asAdvised = this.replace(data, isReached || link.isOwn || isCertain, fixed);
    if (this.hasValue(asAdvised, link, fixed)) this.found.add(place, site, 'keep', isCertain ? undefined : seen);
    if (!equalPlain(asAdvised, erased)) this.found.add(place, site, 'eraseIn', isCertain ? seen : undefined);
    return erased;
  }

  /** The person's own data lose the erased texts. Other data lose only whole values that identify the person. */
  replace<A>(data: A, isOwn: boolean, fixed = WITHOUT_CODEC): A {
    if (isOwn) return this.all.replace(data, fixed);
    return withStrings(data, (text) => (this.links.isUnmistakable(text) ? this.all.replace(text, fixed) : text));
  }

  /** Erases the id of a transaction or a command. Anybody's may be erased, since its hash still prevents a repeat. */
  id(id: string, site?: Site): string {
    const isFound = !isErasedId(id) && this.hasValue(id, this.links.of(id));
    return isFound && this.erases(IN_IDS, id, OWN, site) ? erasedId(id) : id;
  }

  /** True if a stream loses its name: an identifier follows its prefix. For a word or a number, `by` must name that. */
  losesStream(name: string | undefined, site?: Site): boolean {
    if (name === undefined || isErasedId(name)) return false;
    const { links } = this;
    const [prefix, rest] = links.isKey(name) ? ['', name] : partsOfStream(name);
    const hasKey = links.isKey(rest);
    if (hasKey && !this.isWholeRow) return false;
    if (!hasKey && !this.all.occursIn(name)) return false;
    const isAnyPrefix = this.#eraseIn.get(IN_STREAMS)?.by === undefined && links.isUnmistakable(rest);
    const link = isAnyPrefix || links.of(name).isOwn ? OWN : links.of({ [prefix]: rest }, false, name);
    if (hasKey && this.reaches(IN_STREAMS, link)) return true;
    if (hasKey && site !== undefined && link.seen?.isDoubtful === false) this.report(IN_STREAMS, link, site);
    return this.erases(IN_STREAMS, name, link, site);
  }

  /** The field to advise for `by`. Once the caller has chosen one, a match by chance suggests no other. */
  #advisedField(place: Place, link: Link): SeenField | undefined {
    const hasChosen = this.#eraseIn.get(nameOf(place))?.by !== undefined;
    // A `by` would replace the declared link on which the caller relies for this field.
    if (typeof place !== 'string' && this.isNamed(place) && !hasChosen) return undefined;
    return this.reaches(place, link) || (hasChosen && link.seen?.isDoubtful === true) ? undefined : link.seen;
  }
}

/** The prefix of a stream's name, and what follows the character after it. */
export function partsOfStream(name = ''): readonly [prefix: string, rest: string] {
  const [prefix] = /^[\p{L}\p{N}]*/u.exec(name)!;
  return [prefix, name.slice(prefix.length + 1)];
}
