import type { Row } from '../codecs/definitions/index-definition.js';
import { compareParts, type KeyPart } from '../codecs/keys/key.js';
import { FieldIndex } from '../engine/indexes/field-index.js';
import { hashKey } from '../engine/indexes/key-hash.js';
import { grown } from '../engine/indexes/tree/entry-array.js';
import { inSteps, ROWS_PER_STEP, type Stepwise } from '../engine/indexes/tree/in-steps.js';
import type { UniqueKeyMap } from '../engine/indexes/unique-key-map.js';
import type { TableState } from '../engine/tables/table-state.js';
import { generateShared } from '../platform/runtime/generated-code.js';

/** The generated code for a table. */
interface RowKeys {
  /** Compares the primary keys of two rows. */
  compare(a: Row, b: Row): number;
  /** Writes the hash of each key of a row, from index `at` on. */
  hash(row: Row, into: Int32Array, at: number): void;
}

/** A hash table that is filled after the last row. */
interface HashedKey {
  readonly map: UniqueKeyMap;
  readonly fields: readonly string[];
  /** Undefined for the primary key. */
  readonly index?: FieldIndex;
}

/** Keeps V8 from removing reads whose result is unused. */
const sink = new Int32Array(1);

/**
 * Loads rows that arrive in the order of their primary keys into an empty table. At first, each row only gets its slot.
 * `finish` then fills the hash tables, whose size is known by then, in loops in which the cache misses overlap. The
 * table must not be used before that.
 */
export class OrderedRows {
  readonly #table: TableState;
  readonly #hashed: readonly HashedKey[];
  readonly #keys: RowKeys;
  /** By slot: one hash for each of `#hashed`. */
  #hashes = new Int32Array(0);
  #last: Row | undefined;

  private constructor(table: TableState, hashed: readonly HashedKey[], keys: RowKeys) {
    this.#table = table;
    this.#hashed = hashed;
    this.#keys = keys;
  }

  /** Undefined if an index computes its keys, or if code cannot be generated. */
  static of(table: TableState): OrderedRows | undefined {
    const hashed: HashedKey[] = [{ map: table.slotByKey, fields: table.definition.primaryKey }];
    for (const index of table.indexes) {
      if (!(index instanceof FieldIndex)) return undefined;
      if (index.hash !== undefined && !index.plan.sparse)
        hashed.push({ map: index.hash, fields: index.plan.fields!, index });
    }
    const keys = generateShared<RowKeys>(codeOfKeys(hashed.map(({ fields }) => fields)), { compareParts, hashKey });
    return keys && new OrderedRows(table, hashed, keys);
  }

  /** True if the primary key of a row is greater than all so far. */
  isNext(row: Row): boolean {
    return this.#last === undefined || this.#keys.compare(this.#last, row) < 0;
  }

  /** Adds a prepared row for which `isNext` is true. */
  add(row: Row): void {
    const { rows } = this.#table;
    const at = rows.length * this.#hashed.length;
    if (at === this.#hashes.length) this.#hashes = grown(this.#hashes, new Int32Array(2 * at + this.#hashed.length));
    this.#keys.hash(row, this.#hashes, at);
    rows.set(rows.length, row);
    this.#last = row;
  }

  /** Leaves the table as if each row had been written with `Engine.load`. */
  *finish(version: number): Stepwise {
    const table = this.#table;
    const { rows, rowSize } = table;
    table.adoptRows(version);
    for (const [column, { map }] of this.#hashed.entries()) {
      map.reserve(rows.length);
      yield* inSteps(rows.length, ROWS_PER_STEP, (from, to) => this.#addHashes(column, from, to));
    }
    for (const index of table.indexes as readonly FieldIndex[]) {
      index.changedAt = version;
      yield* inSteps(rows.length, 4 * ROWS_PER_STEP, (from, to) => {
        if (index.plan.sparse) for (let slot = from; slot < to; slot++) index.load(slot, rows.at(slot)!, version);
        // The highest slot comes first, so that the tree allocates its memory once.
        else for (let i = from; i < to; i++) index.tree.load(rows.length - 1 - i, version);
      });
    }
    if (!rowSize.isMeasured) return;
    yield* inSteps(rows.length, ROWS_PER_STEP, (from, to) => {
      for (let slot = from; slot < to; slot++) rowSize.replace(undefined, rows.at(slot));
    });
  }

  #addHashes(column: number, from: number, to: number): void {
    const { map, fields, index } = this.#hashed[column]!;
    const { rows } = this.#table;
    const hashes = this.#hashes;
    const width = this.#hashed.length;
    const last = fields.at(-1)!;
    let sum = 0;
    for (let slot = from; slot < to; slot++) sum |= map.prefetch(hashes[slot * width + column]!);
    sink[0] = sum;
    for (let slot = from; slot < to; slot++)
      if (map.add(hashes[slot * width + column]!, slot, rows.at(slot)![last] as KeyPart))
        index?.possibleDuplicates?.push(slot);
  }
}

/** @param keys the fields of the primary key, then those of the other keys to hash */
function codeOfKeys(keys: readonly (readonly string[])[]): string {
  const access = (row: string, field: string): string => `${row}[${JSON.stringify(field)}]`;
  const comparisons = keys[0]!.map((field) => `compareParts(${access('a', field)}, ${access('b', field)})`);
  const hashes = keys.map((fields) => `hashKey([${fields.map((field) => access('row', field)).join(', ')}])`);
  return `{
    compare: (a, b) => ${comparisons.join(' || ')},
    hash: (row, into, at) => { ${hashes.map((hash, i) => `into[at + ${i}] = ${hash};`).join(' ')} },
  }`;
}
