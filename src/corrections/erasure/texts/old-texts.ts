import type { Row } from '../../../codecs/definitions/index-definition.js';
import { getOwn, isPlainObject } from '../../../codecs/values/plain-data.js';
import { tupleOf, type AnyBatch } from '../../../log/batch.js';
import { ERASED_TEXT } from '../../../log/erasure/erased-ids.js';
import type { TableState } from '../../../engine/tables/table-state.js';
import { keyId, type ErasurePlan, type OldText } from '../targets/erasure-plan.js';
import { fixedTextsOf } from './fixed-texts.js';
import { foldCase } from './letter-case.js';
import { isCount, valueId, valuesIn } from './plain-values.js';
import { textFinder, type FindTexts } from './text-search.js';
import { withUnknownFields } from '../../../codecs/values/unknown-fields.js';
import type { WrittenRow } from '../older-schemas/written-rows.js';
import { ResultLimit } from '../../../log/history/result-limit.js';

/** The minimum length of a distinctive text. Shorter ones identify nobody, and occur within many others. */
const LENGTH_MIN = 4;
/** The minimum length of texts without letters: short numbers, such as years and prices, are common. */
const NUMBER_LENGTH_MIN = 7;

/** A text that occurs in more than this many values of other rows is too common to be searched for everywhere. */
const SPARED_MAX = 1000;

/** The encodings in which a text is also searched for: URL, form, JSON, Unicode normal forms, and ß as ss. */
const ENCODINGS: readonly ((text: string) => string)[] = [
  encodeURIComponent,
  (text) => encodeURIComponent(text).replaceAll('%20', '+'),
  (text) => JSON.stringify(text).slice(1, -1),
  (text) => text.normalize('NFC'),
  (text) => text.normalize('NFD'),
  (text) => text.replaceAll('ß', 'ss'),
];

/** The minimum number of extra copies of a typical text that the search keeps: in lower case, and encoded. */
const COPIES = 3;

type TextPlan = Required<Pick<ErasurePlan, 'texts' | 'spared' | 'keys' | 'values'>>;

/** The row to erase, as `erase` was given it. */
export interface ErasedValues {
  readonly table: TableState;
  /** The primary key, in the form that callers pass. */
  readonly key: unknown;
  /** The new values of the erased fields; undefined if the whole row goes. */
  readonly fields: Readonly<Record<string, unknown>> | undefined;
  /** Further strings that identify the person. */
  readonly texts: readonly string[];
}

/**
 * Collects all strings that a row's erased fields ever held, and finds which of them other rows share. Outside the row,
 * only strings can be recognised as its values.
 */
export class OldTexts {
  /** True if a version of the row was seen. */
  hasRow = false;
  /** By `valueId`, the erased values that data with the key of the row must not keep. */
  readonly #values = new Set<string>();
  /** The `valueId`s of the values that reveal nothing: the key, and the replacements. */
  readonly #neutral: ReadonlySet<string>;
  readonly #erased: ErasedValues;
  readonly #id: string;
  /** By old text, the fields that have had it. */
  readonly #found = new Map<string, Set<string>>();
  readonly #limit = new ResultLimit('erasure', COPIES);
  /** The texts of the row's fields that are not erased. */
  readonly #kept = new Set<string>();
  readonly #literals: ReadonlySet<string>;
  /** For each field, a search for the texts that it has held. Created on first use. */
  #finders: ReadonlyMap<string, FindTexts> | undefined;
  /** For each case-folded text, the values of other rows that contain it in the same field. */
  readonly #others = new Map<string, Set<string>>();
  readonly #uniqueFields: readonly string[];
  /** The values of the row's unique fields, by `valueId`. */
  readonly #unique = new Map<string, unknown>();
  /** The `valueId`s of those that another row has had, also as its key. */
  readonly #reused = new Set<string>();

  /** @param replacements the declared replacement values. Like literals, they are never personal data */
  constructor(erased: ErasedValues, replacements: readonly unknown[] = []) {
    const { table, key, fields } = erased;
    this.#neutral = new Set(valuesIn([key, fields, replacements, ERASED_TEXT, 0]).map(valueId));
    this.#erased = erased;
    this.#id = keyId(table.name, key);
    this.#uniqueFields = table.definition.indexes.flatMap(({ unique, named }) =>
      unique && named.length === 1 ? named : [],
    );
    this.#literals = new Set([...fixedTextsOf(table.definition.shape).literals, ...textsIn(replacements)]);
  }

  /** The texts that are looked for in other rows; undefined if other values are, too. */
  get compared(): readonly string[] | undefined {
    const values = [...this.#found.keys(), ...this.#keyParts().keys(), ...this.#unique.values()];
    return values.every((value) => typeof value === 'string') ? values : undefined;
  }

  /** Collects the texts of the row. */
  addBatch(batch: AnyBatch): void {
    for (const row of this.#versionsIn(batch, true)) this.addRow(row);
  }

  addWritten(written: WrittenRow): void {
    if (this.#isErased(written.key)) this.addRow(this.#erasedPartOf(written), written.literals);
  }

  compareWritten(written: WrittenRow): void {
    this.#compare(this.#erasedPartOf(written), written.key);
  }

  #erasedPartOf({ row, valuesOf }: WrittenRow): Row {
    const { fields } = this.#erased;
    return fields === undefined ? row : Object.fromEntries(Object.keys(fields).map((name) => [name, valuesOf(name)]));
  }

  /** Collects the texts of one version of the row. @param literals the literals of that version's schema */
  addRow(row: Row | undefined, literals = this.#literals): void {
    const { fields: erased } = this.#erased;
    this.hasRow ||= row !== undefined;
    for (const value of this.#uniqueValuesOf(row ?? {}))
      if (!this.#neutral.has(valueId(value)) && !this.#literals.has(value as string))
        this.#unique.set(valueId(value), value);
    for (const [field, value] of Object.entries(row === undefined ? {} : withUnknownFields(row))) {
      const isKept = erased !== undefined && !Object.hasOwn(erased, field);
      if (!isKept) for (const one of valuesIn(value)) if (this.#isTelling(one)) this.#values.add(valueId(one));
      for (const text of textsIn(value)) {
        if (isKept && Object.hasOwn(row!, field)) this.#kept.add(text);
        if (
          isKept ||
          text === '' ||
          literals.has(text) ||
          this.#literals.has(text) ||
          this.#found.get(text)?.has(field) === true
        )
          continue;
        this.#limit.add(text.length);
        this.#found.set(text, (this.#found.get(text) ?? new Set<string>()).add(field));
        this.#finders = undefined;
      }
    }
  }

  /**
   * True if `value` belongs in `values`. When a whole row is erased, that excludes small counts and all strings, since
   * many, such as a currency, identify nobody.
   */
  #isTelling(value: unknown): boolean {
    if (this.#neutral.has(valueId(value)) || this.#literals.has(value as string)) return false;
    return this.#erased.fields !== undefined || (typeof value !== 'string' && !isCount(value));
  }

  /** Compares the other rows of the table with the texts that were collected. */
  compareBatch(batch: AnyBatch): void {
    for (const row of this.#versionsIn(batch, false)) this.compareRow(row);
  }

  compareRow(row: Row): void {
    this.#compare(row, this.#erased.table.keyOf(row));
  }

  #uniqueValuesOf(row: Row): readonly unknown[] {
    return valuesIn(this.#uniqueFields.map((field) => getOwn(row, field)).filter((value) => !isPlainObject(value)));
  }

  #isErased(key: unknown): boolean {
    return keyId(this.#erased.table.name, key) === this.#id;
  }

  #compare(given: Row, key: unknown): void {
    const row = withUnknownFields(given);
    const asKey = tupleOf(key).length === 1 ? tupleOf(key) : [];
    for (const id of [...this.#uniqueValuesOf(row), ...asKey].map(valueId))
      if (this.#unique.has(id) && !this.#isErased(key)) this.#reused.add(id);
    this.#finders ??= this.#createFinders();
    for (const [field, find] of this.#finders) {
      for (const value of textsIn(getOwn(row, field))) {
        for (const { found } of find(foldCase(value))) {
          if (this.#isErased(key)) return;
          const values = this.#others.get(found) ?? new Set();
          if (values.size <= SPARED_MAX) this.#others.set(found, values.add(value));
        }
      }
    }
  }

  /** True if `value` is a string that contains one of the collected texts, in any letter case. */
  isPartOf(value: unknown): boolean {
    if (typeof value !== 'string') return false;
    const text = foldCase(value);
    return [...this.#found.keys()].some((old) => old.length > 1 && text.includes(foldCase(old)));
  }

  plan(): TextPlan {
    const { texts: given } = this.#erased;
    const own = [...this.#found.keys()].filter((old) => !given.includes(old)).map((old) => this.#oldText(old));
    const chosen = given.map((old) => ({ old, by: this.#replacementOf(old), isEverywhere: true }));
    const ofOthers = [...this.#others.values()].flatMap((values) => [...values]);
    const unique = [...this.#unique.keys()].filter((id) => !this.#reused.has(id));
    const keyParts = [...this.#keyParts().keys()].filter((part) => !this.#isShared(part));
    return {
      ...this.#withEncodings([...own, ...chosen], ofOthers),
      keys: [...keyParts, ...unique, ...given],
      values: [...this.#values],
    };
  }

  #withEncodings(all: readonly OldText[], ofOthers: readonly string[]): Pick<TextPlan, 'texts' | 'spared'> {
    const byOld = new Map<string, OldText>(all.map((text) => [text.old, text]));
    for (const encode of ENCODINGS) {
      for (const text of all) {
        const old = encode(text.old);
        if (!byOld.has(old)) byOld.set(old, { ...text, old, by: encode(text.by) });
      }
    }
    const others = [...ofOthers, ...this.#keptWithOtherCase(all)];
    return {
      texts: [...byOld.values()].filter((text) => !comesBack(text)).sort((a, b) => (a.old < b.old ? -1 : 1)),
      spared: [...new Set(others.flatMap((value) => [value, ...ENCODINGS.map((encode) => encode(value))]))].sort(),
    };
  }

  /** The row's unerased values that contain an erased text only in another case, like a name in an email address. */
  #keptWithOtherCase(texts: readonly OldText[]): readonly string[] {
    const exact = textFinder(texts.map(({ old }) => old));
    const folded = textFinder(texts.map(({ old }) => foldCase(old)));
    return [...this.#kept].filter((value) => folded(foldCase(value)).length > 0 && exact(value).length === 0);
  }

  *#versionsIn({ changes }: AnyBatch, isOwn: boolean): Generator<Row> {
    for (const { table, key, before, after } of changes) {
      if (table !== this.#erased.table.name) continue;
      const isErasedRow = keyId(table, key) === this.#id;
      if (isErasedRow !== isOwn) continue;
      if (before !== undefined) yield before;
      if (after !== undefined) yield after;
    }
  }

  /** The parts of the key that can be recognised in other data, with their fields. */
  #keyParts(): ReadonlyMap<string, Set<string>> {
    const { table, key } = this.#erased;
    const parts = tupleOf(key).map((part, i) => [part, new Set([table.definition.primaryKey[i]!])] as const);
    return new Map(parts.flatMap(([part, fields]) => (isKeyText(part) ? [[part, fields]] : [])));
  }

  #createFinders(): ReadonlyMap<string, FindTexts> {
    const byField = new Map<string, Set<string>>();
    for (const [text, fields] of [...this.#found, ...this.#keyParts()])
      for (const field of fields) byField.set(field, (byField.get(field) ?? new Set<string>()).add(foldCase(text)));
    return new Map(Array.from(byField, ([field, texts]) => [field, textFinder([...texts])]));
  }

  #oldText(old: string): OldText {
    const folded = foldCase(old);
    const isShared = this.#isShared(old);
    const isExact = !isShared && [...(this.#others.get(folded) ?? [])].some((value) => foldCase(value) === folded);
    return { old, by: this.#replacementOf(old), isEverywhere: !isShared && this.#isDistinctive(old), isExact };
  }

  #isShared(text: string): boolean {
    const values = this.#others.get(foldCase(text));
    return values !== undefined && (values.has(text) || values.size > SPARED_MAX);
  }

  #replacementOf(text: string): string {
    const values = Array.from(this.#found.get(text) ?? [], (field) => this.#erased.fields?.[field]);
    return values.find((value) => typeof value === 'string') ?? ERASED_TEXT;
  }

  #isDistinctive(text: string): boolean {
    const fields = this.#found.get(text)!;
    if (this.#erased.table.definition.primaryKey.some((field) => fields.has(field))) return isKeyText(text);
    return isLongEnough(text);
  }
}

/** The distinctive texts that data had before they were redacted, and no longer have. */
export function lostTexts(before: unknown, after: unknown): readonly string[] {
  const kept = new Set(textsIn(after));
  return [...textsIn(before)].filter((text) => !kept.has(text) && isLongEnough(text));
}

export function isLongEnough(text: string): boolean {
  return text.length >= (/\p{L}/u.test(text) ? LENGTH_MIN : NUMBER_LENGTH_MIN);
}

/** True if the key of a row can be recognised in other data. Numbers are often the keys of several tables. */
function isKeyText(key: unknown): key is string {
  return typeof key === 'string' && key.length > 1 && /\p{L}/u.test(key);
}

/** True if a replacement contains the text that it replaces. */
function comesBack({ old, by }: OldText): boolean {
  const part = foldCase(old);
  const whole = foldCase(by);
  return whole.includes(part) && textFinder([part])(whole).length > 0;
}

export function* textsIn(value: unknown): Generator<string> {
  if (typeof value === 'string') yield value;
  else if (Array.isArray(value)) for (const item of value) yield* textsIn(item);
  else if (isPlainObject(value)) for (const item of Object.values(value)) yield* textsIn(item);
}
