import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import type { StoredRecording, StoredRule } from '../../recorded-commands/stored-record.js';
import type { CommandData } from '../../timers/timer-row.js';
import type { Findings } from '../findings.js';
import type { RecordedRules } from '../targets/recorded-rules.js';
import { withFields } from '../targets/row-patches.js';
import { WITHOUT_CODEC } from '../texts/fixed-texts.js';
import { ERASED_TEXT } from '../texts/old-texts.js';
import type { DataRedactor, Origin } from './data-redactor.js';

/** The input or the user of a record, with the declarations that still apply to it. */
interface Declared {
  readonly data: unknown;
  readonly rules: readonly StoredRule[] | undefined;
}

/** Erases values from recorded commands, by the declarations in the records and by searching for old texts. */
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
    const { offset } = origin;
    const place = { offset, place: 'meta' } as const;
    const context = origin.isOwn || [record.id, record.user, record.input];
    const search = (data: unknown) => this.#data.searched(data, WITHOUT_CODEC, context, place);
    const replaceChosen = (data: unknown) => this.#data.unsearched(data, WITHOUT_CODEC, place);
    const redactInput = record.inputRules === undefined ? search : replaceChosen;
    const input = this.#redacted({ data: record.input, rules: record.inputRules }, offset, redactInput);
    const user = this.#user(record, origin, search);
    const parts = {
      id: search(record.id),
      input: input.data,
      inputRules: input.rules,
      user: user.data,
      userRules: user.rules,
    };
    const isSame = Object.entries(parts).every(([name, part]) => part === record[name as keyof typeof parts]);
    return isSame ? record : markedAsErased({ ...record, ...parts } as StoredRecording);
  }

  /** Redacts the data of a timer that runs a command. Returns the same object if nothing changes. */
  timerData(data: CommandData, { offset, isOwn }: Origin): CommandData {
    const { input: given, inputRules: rules } = data;
    const place = { offset, place: 'meta' } as const;
    const { data: input, rules: inputRules } = this.#redacted({ data: given, rules }, offset, (value) =>
      rules === undefined
        ? this.#data.searched(value, WITHOUT_CODEC, isOwn || [given], place)
        : this.#data.unsearched(value, WITHOUT_CODEC, place),
    );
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

  /** Redacts the recorded user. The id is treated like `meta.actor`; if it is erased, so are all other fields. */
  #user({ user, userRules }: StoredRecording, origin: Origin, search: (data: unknown) => unknown): Declared {
    const { actor = ERASED_TEXT } = this.#data.meta({ actor: String(user.id) }, origin);
    const redacted = this.#redacted({ data: user, rules: userRules }, origin.offset, search);
    const { id = ERASED_TEXT } = redacted.data as Row;
    if (id !== user.id) return { data: { id }, rules: undefined };
    return actor === String(id) ? redacted : { data: { id: actor }, rules: undefined };
  }

  #redacted({ data: given, rules }: Declared, offset: number, replaceTexts: (data: unknown) => unknown): Declared {
    if (rules === undefined || rules.length === 0) return { data: replaceTexts(given), rules };
    const fields = rules.flatMap((rule) => this.#rules.replacements(rule, given as Row, offset));
    let data = replaceTexts(withFields(given as Row, fields, undefined)) as Row;
    // A rule holds a copy of its row's key, so remove the rule if that key is erased. Also erase the rule's fields,
    // since no later erasure could find them.
    const losesKey = (rule: StoredRule): boolean =>
      this.#rules.isGone(rule, offset) ||
      rule.keyFields.some((name) => !equalPlain(getOwn(data, name), getOwn(given as Row, name))) ||
      (rule.keyFields.length === 0 && this.#data.everywhere.isIn(rule.key));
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
