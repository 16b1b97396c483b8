import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { Shape } from '../../../codecs/shapes/shape.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { copyPlain, getOwn, setOwn } from '../../../codecs/values/plain-data.js';
import { tupleOf, type AnyChange } from '../../../log/batch.js';
import { binarySearch } from '../../../platform/collections/binary-search.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import { keyId, rowId, type FieldValue, type RowPatch } from './erasure-plan.js';

const NONE: readonly RowPatch[] = [];

/** The patches of an erasure, by row. */
export class RowPatches {
  readonly all: RowPatch[] = [];
  /** The patches, by table and `keyId`. */
  readonly #byRow = new Map<string, Map<string, RowPatch[]>>();
  /** The patches, by `spellingId`. */
  readonly #bySpelling = new Map<string, RowPatch[]>();
  /** The lists of `#byRow` whose patches do not follow one another. */
  readonly #unordered = new Set<readonly RowPatch[]>();

  constructor(patches: readonly RowPatch[] = []) {
    for (const patch of patches) this.add(patch);
  }

  add(patch: RowPatch): void {
    const { table, key } = patch;
    const byKey = this.#byRow.getOrInsertComputed(table, () => new Map<string, RowPatch[]>());
    const ofRow = byKey.getOrInsertComputed(keyId(table, key), () => []);
    if (ofRow.length > 0 && !precedes(ofRow.at(-1)!, patch)) this.#unordered.add(ofRow);
    ofRow.push(patch);
    this.#bySpelling.getOrInsertComputed(spellingId(table, key), () => []).push(patch);
    this.all.push(patch);
  }

  get tables(): readonly string[] {
    return [...this.#byRow.keys()];
  }

  hasTable(table: string): boolean {
    return this.#byRow.has(table);
  }

  of(table: string, key: unknown): readonly RowPatch[] {
    return this.#byRow.get(table)?.get(keyId(table, key)) ?? NONE;
  }

  /** Like `of`, but treats 7 and '7' as the same key. For keys from outside the table, such as a user id. */
  namedBy(table: string, key: unknown): readonly RowPatch[] {
    return this.#bySpelling.get(spellingId(table, key)) ?? NONE;
  }

  /** The patches of a row that apply to the state at an offset. */
  at(table: string, key: unknown, offset: number): readonly RowPatch[] {
    const all = this.of(table, key);
    if (all === NONE) return all;
    if (this.#unordered.has(all)) return all.filter((patch) => covers(patch, offset));
    // A row of a projection can have a patch for every second version.
    const last = all[binarySearch(0, all.length, (i) => (all[i]!.from ?? 0) > offset) - 1];
    return last !== undefined && covers(last, offset) ? [last] : NONE;
  }

  /** True if the erasure removes the row from the state at an offset. */
  isGone(table: string, key: unknown, offset: number): boolean {
    return this.at(table, key, offset).some(({ fields }) => fields === undefined);
  }
}

function precedes({ from = 0, to = Infinity }: RowPatch, next: RowPatch): boolean {
  return Math.max(from, to) <= (next.from ?? 0);
}

function spellingId(table: string, key: unknown): string {
  const parts = tupleOf(key).map((part) => (typeof part === 'number' ? String(part) : part));
  return rowId(table, parts);
}

export function covers({ from = 0, to = Infinity }: Pick<RowPatch, 'from' | 'to'>, offset: number): boolean {
  return from <= offset && offset < to;
}

/**
 * The changes of the transaction that applies an erasure. If a row is removed from the history but still exists, it is
 * included even if unchanged, because the log must insert it again.
 */
export function correctingChanges({ engine, offset }: OpenTransaction, patches: readonly RowPatch[]): AnyChange[] {
  const changes = engine.changes(changeOf);
  const ids = new Set(changes.map(({ table, key }) => rowId(table, key)));
  for (const patch of patches) {
    const { table: name, key, fields } = patch;
    const table = fields === undefined && covers(patch, offset - 1) ? engine.tables.get(name) : undefined;
    const row = table?.rowByKey(table.toPrimaryKey(key));
    if (row === undefined || ids.has(rowId(name, key))) continue;
    ids.add(rowId(name, key));
    changes.push(changeOf(table!, row, row));
  }
  return changes;
}

/** Returns the names under which data may have a field. */
export type NamesOf = (field: string) => readonly string[];

/** Returns the same row if the patch does not change it. */
export function patchedRow(
  row: Row,
  { fields, where = [] }: RowPatch,
  shape: Shape | undefined,
  namesOf: NamesOf,
): Row {
  const isMatch = where.every(([field, value]) => namesOf(field).some((name) => equalPlain(getOwn(row, name), value)));
  return isMatch ? withFields(row, fields!, shape, namesOf) : row;
}

/**
 * Replaces those of `fields` that exist in `data`. Default values are kept: data stored without the field cannot hold a
 * replacement, and get the default on every read.
 */
export function withFields(
  data: Row,
  fields: Iterable<FieldValue>,
  shape: Shape | undefined,
  namesOf: NamesOf = (field) => [field],
): Row {
  let copy: Record<string, unknown> | undefined;
  const stored = [...fields].flatMap(([field, value]) => namesOf(field).map((name) => ({ field, name, value })));
  for (const { field, name, value } of stored) {
    if (!Object.hasOwn(data, name) || equalPlain(data[name], value)) continue;
    const fallback = shape?.kind === 'record' ? shape.fields.find((one) => one.name === field)?.fallback : undefined;
    if (fallback !== undefined && equalPlain(data[name], fallback)) continue;
    copy ??= { ...data };
    // Dates and bytes are copied, since a reader can change them.
    if (value === undefined) Reflect.deleteProperty(copy, name);
    else setOwn(copy, name, copyPlain(value, 'RowInvalid'));
  }
  return copy ?? data;
}
