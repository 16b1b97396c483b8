import { parseExactJson } from '../output/exact-numbers.js';
import { JsonValues, refuseDeep, toNumber, ValueProblem, type Reading } from '../output/json-values.js';
import { fieldsOf, type FieldShape, type Shape, type TableSchema } from '../data/schema.js';
import { readDate, type DateStyle } from './dates.js';
import { mark, NULL, unmark } from './formulas.js';
import { readNumber, type NumberStyle } from './numbers.js';

/** Types that a cell holds as text; all others are written as JSON. */
type Kind = 'text' | 'number' | 'bigint' | 'boolean' | 'date' | 'bytes' | 'json';

const KINDS: Readonly<Partial<Record<Shape['kind'], Kind>>> = {
  string: 'text',
  int: 'number',
  number: 'number',
  bigint: 'bigint',
  boolean: 'boolean',
  date: 'date',
  bytes: 'bytes',
};

/** Three numbers with separators, as in `2026-03-01` and `1.3.2026`. No JSON begins like that. */
const BEGINS_WITH_DAY = /^[+-]?\d+[-./]\d+[-./]\d/;

/** What an empty cell can mean. */
export type Empty = 'absent' | 'null' | 'text';

/** The known options for reading the cells of a file. */
export interface CellStyle extends NumberStyle, DateStyle {
  /** What an empty cell means: by field, or by `*` for all others. */
  readonly empty: ReadonlyMap<string, Empty>;
}

/** A field of a table as a column of a CSV file. */
export class Column {
  readonly name: string;
  readonly kind: Kind;
  /** What an empty cell can mean here. */
  readonly empties: readonly Empty[];
  readonly #isKey: boolean;
  /** True for plain data, as of a custom codec. A Date is then written as in a column of dates, which is not JSON. */
  readonly #isPlain: boolean;
  readonly #values: Pick<JsonValues, 'toJson' | 'fromJson'>;

  constructor(field: FieldShape, isKey: boolean, values: JsonValues) {
    const shape = values.resolve(field.shape);
    const branches = (shape.kind === 'union' ? shape.branches : [shape]).map((one) => values.resolve(one));
    const others = branches.filter(({ kind }) => kind !== 'null');
    this.name = field.name;
    this.kind = others.length === 1 ? kindOf(others[0]!) : 'json';
    this.#isKey = isKey;
    this.#isPlain = shape.kind === 'plain';
    this.#values = values.of(field.shape);
    this.empties = [
      ...(field.optional && !isKey ? (['absent'] as const) : []),
      ...(others.length < branches.length ? (['null'] as const) : []),
      ...(canBeEmptyText(others) && !isKey ? (['text'] as const) : []),
    ];
  }

  /** Whether every row needs a value that an empty cell cannot stand for. */
  get isRequired(): boolean {
    return this.empties.length === 0;
  }

  write(value: unknown): string {
    if (value === undefined) return '';
    // A key is never empty, because a line without any text is no row.
    if (value === null && this.kind !== 'json') return this.#isEmptyOnly('null') && !this.#isKey ? '' : NULL;
    const text = this.#textOf(value);
    if (this.kind === 'number' || this.kind === 'bigint') return text;
    return text === '' && !this.#isEmptyOnly('text') ? "'" : mark(text);
  }

  /** The value as PostgreSQL's COPY reads it; null also for an absent field. */
  writePlain(value: unknown): string | null {
    if (value === undefined || value === null) return null;
    return this.kind === 'bytes' ? `\\x${Buffer.from(value as Uint8Array).toString('hex')}` : this.#textOf(value);
  }

  /** @throws `ValueProblem` */
  read(cell: string, style: CellStyle): unknown {
    if (cell === '') return this.#readEmpty(style.empty);
    if (cell === NULL && this.empties.includes('null')) return null;
    switch (this.kind) {
      case 'text':
        return unmark(cell);
      case 'number':
        return toNumber(readNumber(cell, style), style.round === true);
      case 'bigint':
        return this.#readBigint(readNumber(cell, style));
      case 'boolean':
        return readBoolean(cell);
      case 'date':
        return readDate(unmark(cell), style, this);
      case 'bytes':
        return this.#values.fromJson(unmark(cell));
      default:
        return this.#readOther(unmark(cell), style);
    }
  }

  #textOf(value: unknown): string {
    if (this.#isPlain && value instanceof Date) return value.toISOString();
    if (this.kind === 'json') return JSON.stringify(this.#values.toJson(value));
    if (typeof value === 'number') return Object.is(value, -0) ? '-0' : String(value);
    return String(this.#values.toJson(value));
  }

  #readOther(text: string, style: CellStyle): unknown {
    if (this.#isPlain && BEGINS_WITH_DAY.test(text)) return readDate(text, style, this);
    const json = readJson(text);
    refuseDeep(json);
    return this.#values.fromJson(json);
  }

  #isEmptyOnly(meaning: Empty): boolean {
    return this.empties.length === 1 && this.empties[0] === meaning;
  }

  #readEmpty(chosen: CellStyle['empty']): unknown {
    const choice = chosen.get(this.name) ?? chosen.get('*');
    const meaning = this.empties.length === 1 ? this.empties[0] : this.empties.find((one) => one === choice);
    // Only the codec knows whether plain data can be null.
    if (this.empties.length === 0 && this.#isPlain && !this.#isKey) return null;
    if (this.empties.length === 0) throw new ValueProblem('is empty, and every row needs it');
    if (meaning === undefined) {
      const words = { absent: 'no value (absent)', null: 'null', text: 'an empty text (text)' };
      const all = this.empties.map((one) => words[one]).join(' or ');
      const option = `--empty ${this.name}=<${this.empties.join('|')}>`;
      throw new ValueProblem(`is empty, which can be ${all}: say --empty ${this.empties.join(' or ')}`, [option]);
    }
    return { absent: undefined, null: null, text: this.kind === 'bytes' ? new Uint8Array(0) : '' }[meaning];
  }

  #readBigint(text: string): bigint {
    if (/^[+-]?\d+$/.test(text)) return BigInt(text.replace('+', ''));
    throw new ValueProblem(`is ${text}, which is not a whole number, or was rounded by a spreadsheet`);
  }
}

function canBeEmptyText([shape, ...more]: readonly Shape[]): boolean {
  if (shape === undefined || more.length > 0) return false;
  return shape.kind === 'enum' ? shape.values.includes('') : shape.kind === 'string' || shape.kind === 'bytes';
}

function kindOf(shape: Shape): Kind {
  if (shape.kind === 'enum') return shape.values.every((value) => typeof value === 'string') ? 'text' : 'json';
  return KINDS[shape.kind] ?? 'json';
}

function readBoolean(cell: string): boolean {
  const text = cell.trim().toLowerCase();
  if (['true', 't', 'yes', '1'].includes(text)) return true;
  if (['false', 'f', 'no', '0'].includes(text)) return false;
  throw new ValueProblem(`is ${JSON.stringify(cell)}: write true or false`);
}

function readJson(cell: string): unknown {
  try {
    return parseExactJson(cell);
  } catch {
    throw new ValueProblem(`is ${JSON.stringify(cell)}: write a value of this type as JSON, such as ["a", "b"]`);
  }
}

/** Reads dates and numbers in JSON strings by the same rules as in CSV cells. */
export function readingOf(style: DateStyle & Omit<NumberStyle, 'separator'>): Reading {
  const numberStyle = { decimal: style.decimal, separator: '' };
  return {
    readDate: (text, field) => readDate(text, style, field),
    readNumber: (text) => readNumber(text, numberStyle),
    round: style.round === true,
  };
}

/** The columns of a table, in the order of its fields. */
export function columnsOf({ row, primaryKey }: TableSchema, reading?: Reading): readonly Column[] {
  const values = new JsonValues(row, reading);
  return fieldsOf(row).map((field) => new Column(field, primaryKey.includes(field.name), values));
}
