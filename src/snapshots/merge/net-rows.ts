import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { compareParts, type Key, type KeyPart } from '../../codecs/keys/key.js';
import { hashKey } from '../../engine/indexes/key-hash.js';
import { rowKeyReader, type RowKeyReader } from '../../engine/indexes/row-key-reader.js';
import type { Stepwise } from '../../engine/indexes/tree/in-steps.js';
import { sortRows } from '../../engine/indexes/tree/sort-rows.js';
import { UniqueKeyMap, type KeyMatcher } from '../../engine/indexes/unique-key-map.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyChange } from '../../log/batch.js';
import { duplicateKeyError } from '../../log/format/primary-key-migration.js';
import { heap, HEAP_SHARE } from '../../platform/runtime/heap.js';
import type { ChangeSink, EncodedRows } from '../encoding/key-decoder.js';

/** Up to this many batches are applied one by one instead of merged. Tests lower it. */
export const MERGE_THRESHOLD = { batches: 4096 };

/** The memory of an entry without its row, in bytes. */
const ENTRY_BYTES = 150;

/** Stand for the position of a row in a buffer. */
const DECODED = -1;
const DELETED = -2;

/** Keeps V8 from removing reads whose result is unused. */
const sink = new Int32Array(1);

/** The last version of each row that consecutive batches change. `mergedRows` combines them with a saved state. */
export class NetRows implements ChangeSink {
  readonly tables = new Map<string, NetTable>();
  /** The size of the log's buffers that the rows may keep in memory. The caller counts it. */
  encodedBytes = 0;
  readonly #definitions: Engine['tables'];
  readonly #bytesMax = HEAP_SHARE * heap.limit;
  #entries = 0;

  /** @param engine has the tables that the changes name */
  constructor(engine: Engine) {
    this.#definitions = engine.tables;
  }

  /** True if no further batch may be added. Decoded rows do not count: they become the rows of the state. */
  get isFull(): boolean {
    return ENTRY_BYTES * this.#entries + this.encodedBytes > this.#bytesMax;
  }

  add({ table: name, before, after }: Pick<AnyChange, 'table' | 'before' | 'after'>): void {
    const table = this.#tableOf(name);
    if (after === undefined) this.addDeletion(name, table.keyFieldsOf(before!));
    else this.#entries += table.set(after, before === undefined, DECODED);
  }

  addEncoded(table: string, key: Row, isInsert: boolean, rows: EncodedRows, position: number): void {
    this.#entries += this.#tableOf(table).set(key, isInsert, position, rows);
  }

  addDeletion(table: string, key: Row): void {
    this.#entries += this.#tableOf(table).set(key, false, DELETED);
  }

  #tableOf(name: string): NetTable {
    let table = this.tables.get(name);
    if (table === undefined) {
      table = new NetTable(name, this.#definitions.get(name)!.definition);
      this.tables.set(name, table);
    }
    return table;
  }
}

/** The changed rows of one table. Each key has an entry. Entries are numbered in the order of their first change. */
export class NetTable implements KeyMatcher {
  readonly name: string;
  readonly #definition: TableDefinition;
  readonly #keys: RowKeyReader;
  readonly #byKey = new UniqueKeyMap(this, 0);
  /** By entry: the row, or only its key fields. */
  readonly #rows: Row[] = [];
  readonly #positions: number[] = [];
  readonly #buffers: (EncodedRows | undefined)[] = [];
  /** The entries that begin with an insert. Set only if a migration or an alias can give two rows the same key. */
  readonly #inserted: Set<number> | undefined;
  /** An entry that was inserted while it had a row. */
  #collision: number | undefined;

  constructor(name: string, definition: TableDefinition) {
    this.name = name;
    this.#definition = definition;
    this.#keys = rowKeyReader(definition.primaryKey);
    this.#inserted = definition.isMigrated === true || definition.aliases.length > 0 ? new Set() : undefined;
  }

  hasKey(entry: number, key: Key): boolean {
    return this.#keys.beginsWith(this.#rows[entry]!, key, key.length);
  }

  /** The entry with the key of a row; −1 if there is none. */
  find(row: Row): number {
    const key = this.#keys.keyOf(row);
    return this.#byKey.find(hashKey(key), key);
  }

  keyFieldsOf(row: Row): Row {
    return Object.fromEntries(this.#definition.primaryKey.map((field) => [field, row[field]]));
  }

  /** Records a change, and returns the number of new entries. */
  set(row: Row, isInsert: boolean, position: number, buffer?: EncodedRows): 0 | 1 {
    const key = this.#keys.keyOf(row);
    const hash = hashKey(key);
    const found = this.#byKey.find(hash, key);
    const entry = found < 0 ? this.#rows.length : found;
    if (found < 0) this.#byKey.add(hash, entry, null);
    if (isInsert && this.#inserted !== undefined) {
      if (found < 0) this.#inserted.add(entry);
      else if (this.#positions[entry] !== DELETED) this.#collision = entry;
    }
    // An entry that has only its key fields keeps them, since a new object would have to be promoted again.
    if (found < 0 || position === DECODED || this.#positions[entry] === DECODED) this.#rows[entry] = row;
    this.#positions[entry] = position;
    this.#buffers[entry] = buffer;
    return found < 0 ? 1 : 0;
  }

  /** The entries in the order of their keys. Call it after the last change. @throws as `checkReplaces` */
  *sort(): Stepwise<Int32Array> {
    if (this.#collision !== undefined) throw this.#collisionError(this.#collision);
    const rows = this.#rows;
    const { primaryKey, isKeyImmutable } = this.#definition;
    // `sortRows` takes two Date objects for different values.
    const order = isKeyImmutable ? yield* sortRows(rows, primaryKey) : undefined;
    return order ?? Int32Array.from(rows.keys()).sort((a, b) => this.compare(rows[a]!, rows[b]!));
  }

  compare(a: Row, b: Row): number {
    const fields = this.#definition.primaryKey;
    for (let i = 0; i < fields.length; i++) {
      const order = compareParts(a[fields[i]!] as KeyPart, b[fields[i]!] as KeyPart);
      if (order !== 0) return order;
    }
    return 0;
  }

  /** Call if a saved row has the key of an entry. @throws `SchemaIncompatible` if the entry is another row */
  checkReplaces(entry: number): void {
    if (this.#inserted?.has(entry) === true) throw this.#collisionError(entry);
  }

  isDeleted(entry: number): boolean {
    return this.#positions[entry] === DELETED;
  }

  /** The rows of some entries. A deleted row has only its key fields. */
  decode(entries: Int32Array): Row[] {
    // Touch all bytes first, so that the cache misses overlap.
    let sum = 0;
    for (const entry of entries) sum |= this.#buffers[entry]?.from.bytes[this.#positions[entry]!] ?? 0;
    sink[0] = sum;
    const rows: Row[] = [];
    for (const entry of entries) rows.push(this.#rowOf(entry));
    return rows;
  }

  #rowOf(entry: number): Row {
    const buffer = this.#buffers[entry];
    if (buffer === undefined) return this.#rows[entry]!;
    buffer.from.at = this.#positions[entry]!;
    return buffer.read(buffer.from) as Row;
  }

  #collisionError(entry: number): Error {
    return duplicateKeyError(this.name, this.#keys.keyOf(this.#rows[entry]!));
  }
}
