import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import { ERASED_TEXT } from '../../../log/erasure/erased-ids.js';
import type { StoredRecording, StoredRule } from '../../../commands/recorded-commands/stored-record.js';
import type { CommandData } from '../../../commands/timers/timer-row.js';
import type { Findings } from '../findings.js';
import { OWN, type Link } from '../places/links.js';
import { inCommand } from '../places/place-names.js';
import type { RecordedRules } from '../targets/recorded-rules.js';
import { withFields } from '../targets/row-patches.js';
import { withStrings } from '../texts/plain-values.js';
import type { DataRedactor, Origin } from './data-redactor.js';

/** The input or the user of a record, with the declarations that still apply to it. */
interface Declared {
  readonly data: unknown;
  readonly rules: readonly StoredRule[] | undefined;
}

/** Erases values from recorded commands, by the declarations in the records, or because `eraseIn` names them. */
export class RecordRedactor {
  readonly #data: DataRedactor;
  readonly #rules: RecordedRules;
  readonly #findings: Findings;

  constructor(data: DataRedactor, rules: RecordedRules, findings: Findings) {
    this.#findings = findings;
    this.#data = data;
    this.#rules = rules;
  }

  /** Redacts a command record. Returns the same record if nothing changes, and otherwise a copy marked incomplete. */
  record(record: StoredRecording, origin: Origin): StoredRecording {
    const { places } = this.#data;
    const place = inCommand(record.name);
    const user = this.#user(record, origin);
    const given = { data: record.input, rules: record.inputRules };
    const isUser = (user.data as Row)['id'] !== record.user.id || places.links.identifies(record.user.id);
    const link = isUser ? OWN : this.#linkOf(given, record.user.id, origin);
    let input = this.#withoutDeclared(given, origin.offset);
    const left = [input.data, input.rules?.map(({ key }) => key)];
    if (this.#losesUndeclared(place, input, link, origin) || places.erases(place, left, link, origin))
      input = { data: undefined, rules: undefined };
    const parts = {
      id: places.id(record.id, origin),
      input: input.data,
      inputRules: input.rules,
      user: user.data,
      userRules: user.rules,
    };
    const isSame = Object.entries(parts).every(([name, part]) => part === record[name as keyof typeof parts]);
    return isSame ? record : markedAsErased({ ...record, ...parts } as StoredRecording);
  }

  /** Redacts the data of a timer that runs a command. The input keeps its form, and loses whole strings. */
  timerData(name: string, data: CommandData, origin: Origin): CommandData {
    const { places } = this.#data;
    const { input: given, inputRules: rules } = data;
    const link = this.#linkOf({ data: given, rules }, undefined, origin);
    const { data: declared, rules: inputRules } = this.#withoutDeclared({ data: given, rules }, origin.offset);
    const place = inCommand(name);
    // Without a declaration, any string may be personal.
    const losesAll = rules === undefined && places.isWholeRow;
    const blank = (text: string): string => (losesAll || places.all.isIn(text) ? ERASED_TEXT : text);
    const erased = places.all.replace(withStrings(declared, blank));
    const remains = (one: unknown): boolean =>
      places.hasValue(one, link) || (rules === undefined && places.hasUnknownValue(one, link));
    const input = places.reaches(place, link) ? erased : declared;
    if (remains(input)) places.report(place, link, origin);
    if (remains(erased)) places.found.add(place, origin, 'keep');
    if (input === given && inputRules === rules) return data;
    this.#findings.hasDeclaredValues ||= rules !== undefined;
    return inputRules === undefined ? { input } : { input, inputRules };
  }

  /** True if the erasure applies to a declared field of a record, even if `omit` has left that out. */
  erasesDeclared(record: StoredRecording, redacted: StoredRecording, offset: number): boolean {
    const applies = (data: unknown, rules: Declared['rules'] = [], kept: Declared['rules'] = []): boolean =>
      rules.some((rule) => !kept.includes(rule) || this.#rules.replacements(rule, data as Row, offset).length > 0);
    return (
      applies(record.input, record.inputRules, redacted.inputRules) ||
      applies(record.user, record.userRules, redacted.userRules)
    );
  }

  #linkOf({ data, rules = [] }: Declared, user: unknown, { offset, isOwn }: Origin): Link {
    if (rules.some((rule) => this.#rules.applies(rule, offset))) return OWN;
    return this.#data.places.links.of(data, isOwn, user);
  }

  /** As `PlaceEraser.erases`, for an input without a declaration: no search can tell which values are personal. */
  #losesUndeclared(place: string, { data, rules }: Declared, link: Link, origin: Origin): boolean {
    const { places } = this.#data;
    if (rules !== undefined || !places.hasUnknownValue(data, link)) return false;
    if (places.reaches(place, link)) return true;
    places.report(place, link, origin);
    return false;
  }

  /** Redacts the recorded user. The id is treated like `meta.actor`; if it is erased, so are all other fields. */
  #user({ name, user, userRules }: StoredRecording, origin: Origin): Declared {
    const { places, declared } = this.#data;
    const { actor = ERASED_TEXT } = declared.meta({ actor: String(user.id) }, origin.offset);
    const redacted = this.#withoutDeclared({ data: user, rules: userRules }, origin.offset);
    const { id = ERASED_TEXT } = redacted.data as Row;
    if (id !== user.id || actor !== String(id)) return { data: { id: id === user.id ? actor : id }, rules: undefined };
    // `by` names fields of the input, so the user's other fields count as a list of values.
    const others = Object.entries(user).flatMap(([field, value]) => (field === 'id' ? [] : [value]));
    const link = places.links.identifies(id)
      ? OWN
      : this.#linkOf({ data: others, rules: userRules }, id, { ...origin, isOwn: false });
    if (!places.erases(inCommand(name), redacted.data, link, origin)) return redacted;
    return { data: { id: places.hasValue(id, link) ? ERASED_TEXT : id }, rules: undefined };
  }

  #withoutDeclared({ data: given, rules }: Declared, offset: number): Declared {
    if (rules === undefined || rules.length === 0) return { data: given, rules };
    const fields = rules.flatMap((rule) => this.#rules.replacements(rule, given as Row, offset));
    let data = withFields(given as Row, fields, undefined);
    // A rule holds a copy of its row's key, so remove the rule if that key is erased. Also erase the rule's fields,
    // since no later erasure could find them.
    const losesKey = (rule: StoredRule): boolean =>
      this.#rules.isGone(rule, offset) ||
      rule.keyFields.some((name) => !equalPlain(getOwn(data, name), getOwn(given as Row, name)));
    let kept = rules;
    for (let lost = kept.find(losesKey); lost !== undefined; lost = kept.find(losesKey)) {
      const all = lost.fields.map(([name, , value]) => [name, value] as const);
      data = withFields(data, all, undefined);
      kept = kept.toSpliced(kept.indexOf(lost), 1);
    }
    return { data, rules: kept };
  }
}

export function markedAsErased(record: StoredRecording): StoredRecording {
  const erased = { ...record, incomplete: 'erased', checksum: undefined, order: undefined };
  const entries = Object.entries(erased).filter(([, part]) => part !== undefined);
  return Object.fromEntries(entries) as unknown as StoredRecording;
}
