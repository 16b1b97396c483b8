import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { IndexName, Key } from '../../codecs/keys/key.js';
import type { AnyIndexHistory } from './removed-entries/index-history.js';
import type { OrderedTree } from './tree/ordered-tree.js';

/**
 * An index of a table: an ordered tree with an entry for every key of every current row; a hash table of the keys, if
 * they are unique; and the history of removed entries. A *full key* is the index key followed by the primary key, so
 * that no two entries are equal and the order is the same on every machine.
 *
 * Callers must call `remove` while the old row is still in its slot, and `insert` once the new one is.
 */
export interface TableIndex {
  readonly plan: IndexDefinition;
  /** Names the index in errors. */
  readonly place: IndexName;
  readonly tree: OrderedTree;
  readonly history: AnyIndexHistory;
  /** The version of the newest change to the tree or the history. */
  readonly changedAt: number;
  /** Bytes of the tree and the hash table; keys stored beside them are estimated. */
  readonly bytes: number;
  /** The number of keys in the hash table; undefined if the index has none. */
  readonly hashedKeys: number | undefined;
  /** Unique indexes only. If set to a list, the index adds the slots of rows whose key another row may also have. */
  possibleDuplicates: number[] | undefined;
  /** The number of parts of an index key; 0 while unknown. */
  readonly width: number;
  slotOf(ref: number): number;
  fullKey(ref: number): Key;
  /** The full keys of a row in this index. */
  keysOf(row: Row): readonly Key[];
  /** The slot of the current row with this key, without primary key, or −1. Unique indexes only. */
  findSlot(key: Key): number;
  /** Finds a row in another slot that shares a key with `row`. Unique indexes only. */
  findConflict(slot: number, row: Row): UniqueConflict | undefined;
  /** Computes and checks a row's keys, for the methods below. Throws `MissingValue` or `KeyInvalid`. */
  prepare(row: Row): void;
  /** Throws `KeyInvalid` if the keys of a prepared row differ in length from those in the index. */
  checkKeyLength(row: Row): void;
  /** True if replacing the row of a slot changes its entries; `after` must be prepared. */
  needsUpdate(slot: number, before: Row | undefined, after: Row | undefined): boolean;
  /** Moves the entries of a slot's row, which was written at `since`, to the history. */
  remove(slot: number, row: Row, version: number, since: number): void;
  /** Adds entries for the row that is now in the slot. */
  insert(slot: number, row: Row, version: number): void;
  /** Like `insert`, for a bulk load, which is never rolled back. May defer the work until the index is read. */
  load(slot: number, row: Row, version: number): void;
  /** Removes the entries that `insert` added, without history. */
  undoInsert(slot: number, row: Row): void;
  /** Restores from the history the entries that `remove` moved there. Undo in reverse order only. */
  undoRemove(slot: number, row: Row): void;
  /** Ends the transaction and drops its undo information. */
  endTransaction(): void;
}

/** What every write updates: an index, or one that is being built. */
export type MaintainedIndex = Pick<
  TableIndex,
  | ('plan' | 'tree' | 'history' | 'prepare' | 'needsUpdate' | 'endTransaction')
  | ('remove' | 'insert' | 'undoInsert' | 'undoRemove')
>;

/** An index that is being built. Writes update it, but nobody can read it yet. */
export interface UnfinishedIndex extends MaintainedIndex {
  readonly index: TableIndex;
  /** True for an index that is complete, but stays unreadable: it only refuses duplicates. */
  readonly isConstraint: boolean;
  /** The number of slots that are indexed, and of all slots. */
  readonly progress: { readonly done: number; readonly of: number };
  /** True while rows may share a key of this unique index. */
  readonly hasConflicts: boolean;
  /** The row of a slot, if the index has its entries. */
  readonly indexedRowAt: (slot: number) => Row | undefined;
}

/** Another row that has the same unique key. */
export interface UniqueConflict {
  readonly slot: number;
  readonly key: Key;
}
