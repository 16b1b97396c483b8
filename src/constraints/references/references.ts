import type { Row } from '../../codecs/definitions/index-definition.js';
import type { ReferenceDefinition } from '../../codecs/definitions/reference-types.js';
import { compareKeys, type Key, type KeyPart } from '../../codecs/keys/key.js';
import { prefixInterval, type KeyInterval } from '../../codecs/keys/key-range.js';
import { getOwn } from '../../codecs/values/plain-data.js';
import type { EntryPosition } from '../../engine/indexes/tree/leaf-storage.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** A reference between two tables of a store. */
export interface TableReference extends Omit<ReferenceDefinition, 'to'> {
  /** The table whose rows refer to others. */
  readonly table: string;
  /** The table whose rows they refer to. */
  readonly target: string;
  /** An index of `table` in which all rows that refer to the same row are adjacent. */
  readonly index: string;
  /** The positions in `fields` of the first parts of the index's key. */
  readonly order: readonly number[];
  /** True if the index sorts the rows that reference the same row by their primary keys. */
  readonly isOrdered: boolean;
}

type TableStates = ReadonlyMap<string, TableState>;

const NONE: readonly TableReference[] = [];

/** The references between the tables of a store. */
export class References {
  readonly #from = new Map<string, readonly TableReference[]>();
  readonly #to = new Map<string, readonly TableReference[]>();
  /** True if any reference is deferred to the end of a transaction. */
  hasDeferrable = false;

  add(reference: TableReference): void {
    const { table, target, deferrable } = reference;
    this.#from.set(table, [...this.from(table), reference]);
    // Sort, so that the order of changes in a batch does not depend on the order of the definitions.
    this.#to.set(target, [...this.to(target), reference].sort(byTableAndName));
    this.hasDeferrable ||= deferrable;
  }

  get isEmpty(): boolean {
    return this.#from.size === 0;
  }

  get all(): readonly TableReference[] {
    return [...this.#from.values()].flat();
  }

  /** The references of a table's rows to others. */
  from(table: string): readonly TableReference[] {
    return this.#from.get(table) ?? NONE;
  }

  /** True if there are references to a table's rows. */
  hasTarget(table: string): boolean {
    return this.#to.has(table);
  }

  /** The references to a table's rows. */
  to(table: string): readonly TableReference[] {
    return this.#to.get(table) ?? NONE;
  }
}

function byTableAndName(a: TableReference, b: TableReference): number {
  return compareKeys([a.table, a.name], [b.table, b.name]);
}

/** True if two versions of a row refer to the same row. */
export function isSameReference({ fields }: TableReference, a: Row, b: Row): boolean {
  return fields.every((field) => {
    const x = getOwn(a, field);
    const y = getOwn(b, field);
    return x === y || (x instanceof Date && y instanceof Date && x.getTime() === y.getTime());
  });
}

/** The key that a row refers to; undefined if one of the fields is missing or null, as with `MATCH SIMPLE` in SQL. */
export function referencedKey({ fields }: TableReference, row: Row): Key | undefined {
  const key: KeyPart[] = [];
  for (const field of fields) {
    const part = getOwn(row, field) as KeyPart | undefined;
    if (part === undefined || part === null) return undefined;
    key.push(part);
  }
  return key;
}

/** The key that a row refers to, if there is no row with this key. */
export function missingKey(tables: TableStates, reference: TableReference, row: Row): Key | undefined {
  const key = referencedKey(reference, row);
  return key === undefined || tables.get(reference.target)!.rowByKey(key) !== undefined ? undefined : key;
}

/** The range of the reference's index that has the rows which refer to a key; undefined if no row can. */
export function referrerRange({ order }: TableReference, key: Key): KeyInterval | undefined {
  return key.includes(null) ? undefined : prefixInterval(order.map((i) => key[i]!));
}

/** The first row that refers to a key. */
export function firstReferrer(tables: TableStates, reference: TableReference, key: Key): Row | undefined {
  const { rows, registry } = tables.get(reference.table)!;
  const range = referrerRange(reference, key);
  if (range === undefined) return undefined;
  const index = registry.find(reference.index, Infinity);
  const { tree } = index;
  const { low, high } = range;
  const position: EntryPosition = { leaf: 0, at: 0 };
  tree.seek(low, position);
  if (tree.isAtEnd(position) || tree.compareAt(position, high) > 0) return undefined;
  return rows.at(index.slotOf(tree.refAt(position)));
}

/** A reusable buffer for reading index entries. */
const refs = new Int32Array(256);

/** The slots of all rows that refer to a key, in the order of their primary keys. */
export function referrers(tables: TableStates, reference: TableReference, key: Key): readonly number[] {
  const table = tables.get(reference.table)!;
  const slots: number[] = [];
  const range = referrerRange(reference, key);
  if (range === undefined) return slots;
  const index = table.registry.find(reference.index, Infinity);
  const { tree } = index;
  const from: EntryPosition = { leaf: 0, at: 0 };
  const to: EntryPosition = { leaf: 0, at: 0 };
  tree.seek(range.low, from);
  tree.seek(range.high, to);
  let taken: number;
  do {
    taken = tree.leaves.take(from, to, refs, refs.length);
    for (let i = 0; i < taken; i++) slots.push(index.slotOf(refs[i]!));
  } while (taken > 0);
  const keyOf = (slot: number): Key => table.keyOf(table.rows.at(slot)!);
  return reference.isOrdered ? slots : slots.sort((a, b) => compareKeys(keyOf(a), keyOf(b)));
}
