import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, compareParts, indexError, type Key, type IndexName } from '../../codecs/keys/key.js';
import type { EntryKeyReader } from './tree/bulk-load.js';
import { EntryArray } from './tree/entry-array.js';
import { UniqueKeyMap, type KeyMatcher } from './unique-key-map.js';
import { IndexHistory } from './removed-entries/index-history.js';
import { hashKey } from './key-hash.js';
import { encodePrefix } from './tree/key-prefix.js';
import { OrderedTree } from './tree/ordered-tree.js';
import type { UniqueConflict, TableIndex } from './table-index.js';

/** A scratch buffer for the most recently removed entry. */
const removedEntry = new EntryArray(1);

/** Estimated bytes per entry outside the tree: a key of two parts, its position, and the row's list of entries. */
const ENTRY_BYTES = 96;

/** An index with any number of keys per row, computed and stored, so that callbacks run once per row. */
export class ExpressionIndex implements TableIndex, EntryKeyReader, KeyMatcher {
  readonly tree = new OrderedTree(this);
  readonly history = new IndexHistory<Key>({ keyOf: (key) => key, rowOf: () => undefined });
  readonly #hash: UniqueKeyMap | undefined;
  readonly #primaryKeyOf: (row: Row) => Key;
  /** The number of primary key parts at the end of a full key. */
  readonly #primaryKeyWidth: number;
  /** The number of parts of the keys inserted last. */
  #width = 0;
  readonly #keys: (Key | undefined)[] = [];
  readonly #slots: number[] = [];
  readonly #free: number[] = [];
  /** By slot: the refs of its entries, in key order. */
  readonly #refs: (readonly number[] | undefined)[] = [];
  /** The row prepared last, and its full keys. */
  #preparedRow: Row | undefined;
  #prepared: readonly Key[] = [];
  /** The keys of removed rows, for `undoRemove`, newest last; cleared when the transaction ends. */
  readonly #removed: (readonly Key[])[] = [];
  changedAt = 0;
  possibleDuplicates: number[] | undefined;

  /** @param hashed true to look up keys by hash, as every unique index but the primary one needs */
  constructor(
    readonly plan: IndexDefinition,
    { primaryKeyOf, primaryKeyWidth }: { readonly primaryKeyOf: (row: Row) => Key; readonly primaryKeyWidth: number },
    readonly place: IndexName,
    hashed: boolean,
  ) {
    this.#primaryKeyOf = primaryKeyOf;
    this.#primaryKeyWidth = primaryKeyWidth;
    this.#hash = hashed ? new UniqueKeyMap(this, 0) : undefined;
  }

  get bytes(): number {
    return this.tree.bytes + (this.#hash?.bytes ?? 0) + this.#keys.length * ENTRY_BYTES;
  }

  slotOf(ref: number): number {
    return this.#slots[ref]!;
  }

  fullKey(ref: number): Key {
    return this.#keys[ref]!;
  }

  encodePrefix(ref: number, skip: number, into: Float64Array): void {
    encodePrefix(this.#keys[ref]!, false, 0x00, into, skip);
  }

  keysOf(row: Row): readonly Key[] {
    this.prepare(row);
    return this.#prepared;
  }

  get width(): number {
    return this.plan.width > 0 || this.tree.size + this.history.size === 0 ? this.plan.width : this.#width;
  }

  hasKey(ref: number, key: Key): boolean {
    const own = this.#keys[ref]!;
    const width = own.length - this.#primaryKeyWidth;
    for (let i = 0; i < width; i++) if (i >= key.length || compareParts(own[i]!, key[i]!) !== 0) return false;
    return true;
  }

  findSlot(key: Key): number {
    const ref = this.#hash!.find(hashKey(key), key);
    return ref < 0 ? -1 : this.#slots[ref]!;
  }

  findConflict(slot: number, row: Row): UniqueConflict | undefined {
    for (const full of this.keysOf(row)) {
      const key = full.slice(0, full.length - this.#primaryKeyWidth);
      const found = this.#hash!.find(hashKey(key), key);
      const own = found >= 0 && this.#slots[found] === slot;
      const other = own ? this.#hash!.find(hashKey(key), key, found) : found;
      if (other >= 0) return { slot: this.#slots[other]!, key };
    }
    return undefined;
  }

  prepare(row: Row): void {
    if (this.#preparedRow === row) return;
    const primaryKey = this.#primaryKeyOf(row);
    const keys = this.plan.keysOf(row, this.place).map((key) => [...key, ...primaryKey]);
    this.#prepared = keys;
    this.#preparedRow = row;
  }

  /** All keys must have the same length, or parts of one key would be compared with another's primary key. */
  checkKeyLength(row: Row): void {
    const { width } = this;
    for (const key of this.keysOf(row)) {
      const own = key.length - this.#primaryKeyWidth;
      if (width > 0 && own !== width) {
        throw indexError(
          'KeyInvalid',
          this.place,
          `\`by\` returned a key of ${own} parts, but keys in this index have ${width}: return keys of one length`,
          { key: key.slice(0, own) },
        );
      }
    }
  }

  needsUpdate(slot: number, _before: Row | undefined, after: Row | undefined): boolean {
    const refs = this.#refs[slot] ?? [];
    const keys = after === undefined ? [] : this.keysOf(after);
    return refs.length !== keys.length || keys.some((key, i) => compareKeys(key, this.#keys[refs[i]!]!) !== 0);
  }

  remove(slot: number, _row: Row, version: number, since: number): void {
    const refs = this.#refs[slot] ?? [];
    this.#removed.push(refs.map((ref) => this.#keys[ref]!));
    for (const ref of refs) {
      const key = this.#keys[ref]!;
      this.#removeEntry(ref);
      this.history.add(key, slot, removedEntry, version, since);
    }
    this.#refs[slot] = undefined;
    if (refs.length > 0) this.changedAt = version;
  }

  insert(slot: number, row: Row, version: number): void {
    const keys = this.keysOf(row);
    this.#insertEntries(slot, keys, () => version);
    if (keys.length > 0) this.changedAt = version;
  }

  /** Inserts immediately. Deferring the entries would mean running the index's callbacks again for their keys. */
  load(slot: number, row: Row, version: number): void {
    this.insert(slot, row, version);
  }

  undoInsert(slot: number): void {
    for (const ref of this.#refs[slot] ?? []) this.#removeEntry(ref);
    this.#refs[slot] = undefined;
  }

  undoRemove(slot: number): void {
    const keys = this.#removed.pop()!;
    const added = keys.map(() => this.history.undoAdd()).reverse();
    this.#insertEntries(slot, keys, (i) => added[i]!);
  }

  endTransaction(): void {
    if (this.#removed.length > 0) this.#removed.length = 0;
    this.tree.flush();
    this.history.endTransaction();
  }

  get hashedKeys(): number | undefined {
    return this.#hash?.size;
  }

  /** By slot: the refs of its entries. */
  get refs(): readonly (readonly number[] | undefined)[] {
    return this.#refs;
  }

  #insertEntries(slot: number, keys: readonly Key[], added: (i: number) => number): void {
    if (keys.length === 0) return;
    this.#width = keys[0]!.length - this.#primaryKeyWidth;
    this.#refs[slot] = keys.map((key, i) => {
      const ref = this.#free.pop() ?? this.#keys.length;
      this.#keys[ref] = key;
      this.#slots[ref] = slot;
      this.tree.insert(ref, added(i));
      if (this.#hash?.add(this.#hashOf(key), ref, null) === true) this.possibleDuplicates?.push(slot);
      return ref;
    });
  }

  /** Removes an entry and copies it to `removedEntry`. */
  #removeEntry(ref: number): void {
    const key = this.#keys[ref]!;
    this.tree.remove(ref, removedEntry);
    this.#hash?.remove(this.#hashOf(key), ref);
    this.#keys[ref] = undefined;
    this.#free.push(ref);
  }

  #hashOf(key: Key): number {
    return hashKey(key, key.length - this.#primaryKeyWidth);
  }
}
