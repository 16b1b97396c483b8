import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareParts, type Key, type KeyPart } from '../../codecs/keys/key.js';
import { isDate } from '../../codecs/values/is-date.js';
import { generateShared } from '../../platform/runtime/generated-code.js';

/** Reads a key from the fields of rows. `length` is the number of parts to compare, from the first. */
export interface RowKeyReader {
  keyOf(row: Row): Key;
  beginsWith(row: Row, key: Key, length: number): boolean;
  /** The rows may lack fields. */
  haveSameParts(a: Row, b: Row, length: number): boolean;
}

/** Creates the reader for a list of fields. Generated code is faster, because each access has a constant name. */
export function rowKeyReader(fields: readonly string[]): RowKeyReader {
  return generateShared<RowKeyReader>(codeOfReader(fields), { isSamePart, isSameValue }) ?? new LoopingReader(fields);
}

function codeOfReader(fields: readonly string[]): string {
  const accesses = fields.map((name) => `[${JSON.stringify(name)}]`);
  const every = (test: (access: string, i: number) => string): string =>
    accesses.map((access, i) => `(length <= ${i} || ${test(access, i)})`).join(' && ');
  // Each field has its own `===`, which V8 then optimises for the type of that field.
  const isEqual = (a: string, b: string, test: string): string => `${a} === ${b} || ${test}(${a}, ${b})`;
  return `{
    keyOf: (row) => [${accesses.map((access) => `row${access}`).join(', ')}],
    beginsWith: (row, key, length) => ${every((access, i) => isEqual(`row${access}`, `key[${i}]`, 'isSamePart'))},
    haveSameParts: (a, b, length) => ${every((access) => isEqual(`a${access}`, `b${access}`, 'isSameValue'))},
  }`;
}

class LoopingReader implements RowKeyReader {
  readonly #fields: readonly string[];

  constructor(fields: readonly string[]) {
    this.#fields = fields;
  }

  keyOf(row: Row): Key {
    return this.#fields.map((field) => row[field] as KeyPart);
  }

  beginsWith(row: Row, key: Key, length: number): boolean {
    for (let i = 0; i < length; i++) if (!isSamePart(row[this.#fields[i]!] as KeyPart, key[i]!)) return false;
    return true;
  }

  haveSameParts(a: Row, b: Row, length: number): boolean {
    for (let i = 0; i < length; i++) if (!isSameValue(a[this.#fields[i]!], b[this.#fields[i]!])) return false;
    return true;
  }
}

function isSamePart(a: KeyPart, b: KeyPart): boolean {
  return a === b || compareParts(a, b) === 0;
}

/** Unlike `isSamePart`, accepts values that are not key parts. */
function isSameValue(a: unknown, b: unknown): boolean {
  return a === b || (isDate(a) && isDate(b) && a.getTime() === b.getTime());
}
