import { showOutline } from '../../platform/errors.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, indexError, toKey, type Key, type IndexName } from '../../codecs/keys/key.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { rowKeyReader, type RowKeyReader } from '../indexes/row-key-reader.js';

/** Reads primary keys from rows and from callers' arguments. */
export class PrimaryKey {
  readonly #fields: readonly string[];
  readonly #reader: RowKeyReader;
  /** True if callers pass a key as a single value, not a list. */
  readonly #bare: boolean;
  readonly #place: IndexName;
  /** The original keys of rows whose key fields could be mutated from outside. */
  readonly #cached: WeakMap<Row, Key> | undefined;

  constructor(table: string, { primaryKey, bare, isKeyImmutable }: TableDefinition) {
    this.#fields = primaryKey;
    this.#reader = rowKeyReader(primaryKey);
    this.#bare = bare;
    this.#place = { table, index: PRIMARY };
    this.#cached = isKeyImmutable ? undefined : new WeakMap();
  }

  of(row: Row): Key {
    if (this.#cached === undefined) return this.#reader.keyOf(row);
    let key = this.#cached.get(row);
    if (key === undefined) {
      key = toKey(this.#reader.keyOf(row), this.#place);
      this.#cached.set(row, key);
    }
    return key;
  }

  /** Converts a caller's key to a tuple. @throws `KeyInvalid` */
  parse(value: unknown): Key {
    if (this.#bare && typeof value === 'string' && value.isWellFormed()) return [value];
    const parts: unknown = this.#bare ? [value] : value;
    if (!Array.isArray(parts) || parts.length !== this.#fields.length) {
      const expected = `a list of ${this.#fields.length} parts, [${this.#fields.join(', ')}]`;
      throw indexError('KeyInvalid', this.#place, `the key must be ${expected}, got ${showOutline(value)}`, {
        key: [value],
      });
    }
    return toKey(this.#bare ? parts : [...(parts as readonly unknown[])], this.#place);
  }

  /** True if the row has this key; the last `skipped` parts need not be compared. */
  matches(row: Row, key: Key, skipped: 0 | 1): boolean {
    if (this.#cached !== undefined) return compareKeys(this.of(row), key) === 0;
    return this.#reader.beginsWith(row, key, this.#fields.length - skipped);
  }

  /** True if `after` has the key of the stored row `before`. Always false if keys are mutable. */
  isUnchanged(before: Row, after: Row): boolean {
    return this.#cached === undefined && this.#reader.haveSameParts(before, after, this.#fields.length);
  }
}

export function primaryIndex({ primaryKey, isKeyImmutable }: TableDefinition, key: (row: Row) => Key): IndexDefinition {
  return {
    name: PRIMARY,
    kind: PRIMARY,
    named: primaryKey,
    partial: false,
    unique: true,
    fields: isKeyImmutable ? primaryKey : undefined,
    multi: false,
    width: primaryKey.length,
    sparse: false,
    lower: false,
    fold: (part) => part,
    keysOf: (row, place) => [toKey(key(row), place)],
  };
}
