import { MemoirError } from '../../core/facade.js';
import { compileCondition, type Condition } from '../../query/facade.js';
import { comparison, onField, OPERATORS, type Given } from './where-comparison.js';

type Row = Readonly<Record<string, unknown>>;

/** Whether a row fulfils a condition. @throws `OptionInvalid` if a value cannot be compared with the one in the text */
export type RowTest = (row: Row) => boolean;

/** Options of `parseWhere`. */
export interface WhereOptions {
  /** The fields that the condition may name. By default, any name is accepted, and a row may lack the field. */
  readonly fields?: readonly string[];
  /** Parses a time to milliseconds since 1970, and returns NaN if the text is not a time. Default: `Date.parse`. */
  readonly timeOf?: (text: string) => number;
}

interface Token {
  readonly text: string;
  /** `word` may be a name, a keyword or a value. */
  readonly kind: 'word' | 'quoted' | 'symbol' | 'end';
}

const DAY = /^(\d{4}-\d\d-\d\d)(Z?)$/i;
const DAY_MS = 86_400_000;

const TOKEN = /\s*(?:'((?:[^']|'')*)'|"((?:[^"]|"")*)"|(!=|<=|>=|[=<>()])|([^\s=<>!()'"]+)|(\S))/y;

/**
 * Parses a condition on rows that a person has typed, such as `queue = mail and (priority >= 5 or not done = true)`.
 * The inspector and the command line use it as their filter. The text is never run as code.
 *
 * A comparison is a field, one of `= != < <= > >= contains`, and a value, which is parsed as the type that the field
 * has in the row. Text with spaces is in quotes, and `address.city` is a field within an object. Comparisons are
 * case-sensitive, `contains` too. Compared with a `Date`, a day such as `2026-03-01` means the whole day.
 *
 * As in `memoir sql`, `is null` matches null, a missing field and NaN. `is missing` matches only a missing field. Both
 * have a form with `is not`.
 *
 * @param text the condition
 * @param options the known fields, and how to read times; see {@link WhereOptions}
 * @throws `OptionInvalid`, which says what is wrong with the text
 *
 * @example
 * ```ts
 * import { parseWhere } from 'memoir/inspector';
 *
 * const isUrgent = parseWhere('priority >= 5 and not done = true', { fields: ['priority', 'done'] });
 * console.log(isUrgent({ priority: 7, done: false })); // true
 * ```
 */
export function parseWhere(text: string, options: WhereOptions = {}): RowTest {
  const { fields, timeOf = Date.parse } = options;
  const unknownField = (field: string): string | undefined => {
    const first = field.split('.')[0]!;
    if (fields === undefined || fields.includes(field) || fields.includes(first)) return undefined;
    return `there is no field ${first}; the fields are ${fields.join(', ')}`;
  };
  return parseFilter(text, { unknownField, timeOf });
}

interface Vocabulary {
  /** Says why a condition cannot name a field; undefined if it can. */
  readonly unknownField: (field: string) => string | undefined;
  /** Whether a field can be null, or missing. With this, the two words are not values unless they are in quotes. */
  readonly canBe?: (field: string, word: 'null' | 'missing') => boolean;
  readonly timeOf: (text: string) => number;
}

export function parseFilter(text: string, vocabulary: Vocabulary): RowTest {
  return compileCondition(new Parser(tokensOf(text), text, vocabulary).parse());
}

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  TOKEN.lastIndex = 0;
  for (let found = TOKEN.exec(text); found !== null; found = TOKEN.exec(text)) {
    const [, single, double, symbol, word, other] = found;
    if (other !== undefined) throw invalid(text, `${other} is not expected`);
    if (symbol !== undefined) tokens.push({ kind: 'symbol', text: symbol });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word });
    else tokens.push({ kind: 'quoted', text: single?.replaceAll("''", "'") ?? double!.replaceAll('""', '"') });
  }
  return tokens;
}

class Parser {
  readonly #tokens: readonly Token[];
  readonly #text: string;
  readonly #vocabulary: Vocabulary;
  #at = 0;

  constructor(tokens: readonly Token[], text: string, vocabulary: Vocabulary) {
    this.#tokens = tokens;
    this.#text = text;
    this.#vocabulary = vocabulary;
  }

  parse(): Condition {
    const condition = this.#or();
    if (this.#next.kind !== 'end') throw invalid(this.#text, `${this.#next.text} is not expected`);
    return condition;
  }

  get #next(): Token {
    return this.#tokens[this.#at] ?? { kind: 'end', text: 'the end' };
  }

  /** Takes the next token if it is this keyword or symbol. */
  #take(text: string): boolean {
    const { kind, text: next } = this.#next;
    const isIt = kind !== 'quoted' && next.toLowerCase() === text;
    if (isIt) this.#at++;
    return isIt;
  }

  #or(): Condition {
    const of = [this.#and()];
    while (this.#take('or')) of.push(this.#and());
    return of.length === 1 ? of[0]! : { kind: 'or', of };
  }

  #and(): Condition {
    const of = [this.#not()];
    while (this.#take('and')) of.push(this.#not());
    return of.length === 1 ? of[0]! : { kind: 'and', of };
  }

  #not(): Condition {
    if (this.#take('not')) return { kind: 'not', of: this.#not() };
    if (!this.#take('(')) return this.#comparison();
    const inner = this.#or();
    if (!this.#take(')')) throw invalid(this.#text, `expected ")" instead of ${this.#next.text}`);
    return inner;
  }

  #comparison(): Condition {
    const field = this.#field();
    if (this.#take('is')) {
      const isNot = this.#take('not');
      const isNull = this.#take('null');
      if (!isNull && !this.#take('missing')) throw invalid(this.#text, 'expected "null" or "missing" after "is"');
      if (!isNull) this.#checkAbsence(field, 'missing', isNot ? 'is not' : 'is');
      const values = isNull ? [null, undefined, NaN] : [undefined];
      const condition = onField(field, (path) => ({ kind: 'in', path, values }));
      return isNot ? { kind: 'not', of: condition } : condition;
    }
    const operator = OPERATORS.find((known) => this.#take(known));
    if (operator === undefined)
      throw invalid(this.#text, `expected =, <, contains or the like after ${field}, not ${this.#next.text}`);
    const { kind, text } = this.#next;
    if (kind !== 'word' && kind !== 'quoted') throw invalid(this.#text, `expected a value instead of ${text}`);
    this.#at++;
    const word = kind === 'word' ? text.toLowerCase() : '';
    if ((operator === '=' || operator === '!=') && (word === 'null' || word === 'missing'))
      this.#checkAbsence(field, word, operator);
    const { kind: nextKind, text: next } = this.#next;
    if (nextKind === 'word' && !/^(and|or)$/i.test(next))
      throw invalid(this.#text, `${next} is not expected; put a value with spaces in quotes, or add "and" or "or"`);
    const given = { text, isNull: kind === 'word' && text === 'null', field, ...timesOf(text, this.#vocabulary) };
    return onField(field, (path) => comparison(path, operator, given));
  }

  /** Refuses a test for `null` or `missing`, unless it is written with `is` and can hold. */
  #checkAbsence(field: string, word: 'null' | 'missing', operator: 'is' | 'is not' | '=' | '!='): void {
    const { canBe } = this.#vocabulary;
    const isTest = operator.startsWith('is');
    if (canBe === undefined || (isTest && canBe(field, word))) return;
    const right = ([word, 'null', 'missing'] as const).find((one) => canBe(field, one));
    const test = `${field} ${operator === 'is' || operator === '=' ? 'is' : 'is not'} ${right}`;
    const advice = right === undefined ? `${field} always has a value` : `write "${test}"`;
    const problem = isTest ? `${field} is never ${word}` : `${word} is a value only in quotes`;
    throw invalid(this.#text, `${problem}; ${advice}`);
  }

  #field(): string {
    const { kind, text } = this.#next;
    if (kind !== 'word' && kind !== 'quoted') throw invalid(this.#text, `expected a field instead of ${text}`);
    this.#at++;
    const problem = this.#vocabulary.unknownField(text);
    if (problem !== undefined) throw invalid(this.#text, problem);
    return text;
  }
}

/** The first and the last millisecond that a text means. A day ends where the next begins, since clocks can change. */
function timesOf(text: string, { timeOf }: Vocabulary): Pick<Given, 'time' | 'lastTime'> {
  const time = timeOf(text);
  const [, day, zone] = DAY.exec(text) ?? [];
  if (day === undefined || Number.isNaN(time + Date.parse(day))) return { time, lastTime: time };
  const end = timeOf(new Date(Date.parse(day) + DAY_MS).toISOString().replace(/T.*/, zone!));
  // The day after 9999-12-31 may not be readable.
  return { time, lastTime: (Number.isNaN(end) ? time + DAY_MS : end) - 1 };
}

function invalid(text: string, problem: string): MemoirError {
  return new MemoirError('OptionInvalid', `${JSON.stringify(text)}: ${problem}`);
}
