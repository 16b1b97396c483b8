import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { Engine } from '../../../engine/tables/engine.js';
import { referencedKey, type References, type TableReference } from '../../../constraints/references/references.js';
import { EVERYTHING, rowSearch } from '../texts/byte-search.js';
import { rowId, type RowPatch } from './erasure-plan.js';
import type { History } from '../storage/history.js';
import { covers } from './row-patches.js';

/** A row that the erasure removes. Other rows may have used the same key earlier or later. */
interface GoneRow {
  readonly table: string;
  readonly key: unknown;
  /** The offset at which the row was deleted; undefined for the erased row, whose key is erased at all offsets. */
  readonly deletedAt: number | undefined;
  /** The last earlier deletion and the first later insertion of the key. */
  readonly range: { from?: number; to?: number };
}

/** A row that has referred to a key. */
interface Referrer {
  readonly reference: TableReference;
  readonly key: unknown;
  readonly row: Row;
  /** The `rowId` that it refers to. */
  readonly target: string;
  /** An offset at which the row has this reference. */
  readonly offset: number;
  readonly isDeleted: boolean;
}

type Changes = Pick<AnyBatch, 'offset' | 'changes'>;

/**
 * Finds the rows that reference, or once referenced, an erased row. With `cascade`, rows deleted while referencing it
 * are erased with their history. With `setNull`, the referencing versions are patched. Other rows are kept.
 */
export class Referrers {
  readonly #engine: Engine;
  readonly #references: References;
  /** The deleted rows, by `rowId`. */
  readonly #gone = new Map<string, GoneRow[]>();
  readonly #nulled = new Map<string, RowPatch>();
  /** Rows that once referenced an erased row, and may be kept, by `rowId`. */
  readonly #kept = new Map<string, Referrer>();

  constructor(engine: Engine, references: References) {
    this.#references = references;
    this.#engine = engine;
  }

  get patches(): readonly RowPatch[] {
    return [...this.cascaded, ...this.#nulled.values()];
  }

  /** The rows that are erased by cascade. */
  get cascaded(): readonly RowPatch[] {
    const gone = [...this.#gone.values()].flat().filter(({ deletedAt }) => deletedAt !== undefined);
    return gone.map(({ table, key, range }) => ({ table, key, ...range }));
  }

  /** The rows that once referenced an erased row, and are kept. */
  get kept(): readonly { readonly table: string; readonly key: unknown; readonly offset: number }[] {
    const kept = [...this.#kept].filter(([id, { offset }]) => this.#goneAt(id, offset) === undefined);
    return kept.map(([, { reference, key, offset }]) => ({ table: reference.table, key, offset }));
  }

  /**
   * Finds the referencing rows. Reads the history once per cascade level whose rows were deleted in separate batches.
   *
   * @param deletion the changes that deleting the erased row makes
   */
  async find(history: History, erased: Pick<RowPatch, 'table' | 'key'>, deletion: readonly AnyChange[]): Promise<void> {
    const { tables } = this.#engine;
    const references = this.#references;
    if (!references.hasTarget(erased.table)) return;
    const isMigrated = references.all.some(({ table }) => tables.get(table)!.definition.isMigrated === true);
    for (let level = this.#add({ ...erased, deletedAt: undefined, range: {} }); level.length > 0;) {
      const ids = new Set(level.map(({ table, key }) => rowId(table, key)));
      const found: (readonly [Referrer, readonly GoneRow[]])[] = [];
      const visit = (batch: Changes): void => {
        this.#findRanges(batch, ids);
        const all = this.#referrersIn(batch);
        const wanted = all.filter(({ target }) => ids.has(target));
        const deleted = wanted.some(isCascade) ? Map.groupBy(all.filter(isCascade), ({ target }) => target) : undefined;
        for (const one of wanted) found.push([one, isCascade(one) ? withDescendants(one, deleted!) : []]);
      };
      const search = rowSearch(level.map(({ table, key }) => ({ table: tables.get(table)!, key })));
      await history.forEachBatch(visit, isMigrated ? EVERYTHING : search);
      visit({ offset: history.head + 1, changes: deletion });
      level = found.flatMap(([referrer, gone]) => this.#accept(referrer, gone));
    }
  }

  /** True if a newly appended batch changes which rows reference the erased rows. */
  isOutdatedBy({ changes }: AnyBatch): boolean {
    if (this.#gone.size === 0) return false;
    return changes.some(({ table, key, before, after }) => {
      if (before === undefined && this.#gone.has(rowId(table, key))) return true;
      return this.#references.from(table).some((reference) => {
        const [old, present] = [before, after].map((row) => targetOf(reference, row));
        return old !== present && [old, present].some((id) => id !== undefined && this.#gone.has(id));
      });
    });
  }

  #goneAt(id: string, offset: number): GoneRow | undefined {
    return this.#gone.get(id)?.find(({ range }) => covers(range, offset));
  }

  /** Records an erased row. Returns `[row]` if it is new, and otherwise an empty list. */
  #add(row: GoneRow): readonly GoneRow[] {
    const id = rowId(row.table, row.key);
    const known = this.#gone.get(id) ?? [];
    if (known.some(({ deletedAt }) => deletedAt === undefined || deletedAt === row.deletedAt)) return [];
    this.#gone.set(id, [...known, row]);
    return [row];
  }

  #findRanges({ offset, changes }: Changes, ids: ReadonlySet<string>): void {
    for (const { table, key, kind } of changes) {
      if (kind === 'update' || !ids.has(rowId(table, key))) continue;
      for (const { deletedAt, range } of this.#gone.get(rowId(table, key))!) {
        if (deletedAt === undefined) continue;
        if (kind === 'delete' && offset < deletedAt) range.from = offset + 1;
        if (kind === 'insert' && offset > deletedAt) range.to ??= offset;
      }
    }
  }

  /** The references that a batch adds or removes. */
  #referrersIn({ offset, changes }: Changes): readonly Referrer[] {
    const all: Referrer[] = [];
    for (const { table, key, before, after } of changes) {
      for (const reference of this.#references.from(table)) {
        const old = targetOf(reference, before);
        const target = targetOf(reference, after);
        if (old === target) continue;
        const isDeleted = after === undefined;
        if (old !== undefined) all.push({ reference, key, row: before!, target: old, offset: offset - 1, isDeleted });
        if (target !== undefined) all.push({ reference, key, row: after!, target, offset, isDeleted });
      }
    }
    return all;
  }

  /** Applies a reference's `onDelete` rule to a referencing row. Returns the newly found rows to erase. */
  #accept(referrer: Referrer, gone: readonly GoneRow[]): readonly GoneRow[] {
    const { reference, key, row, target, offset } = referrer;
    const { table, name, fields, onDelete } = reference;
    const parent = this.#goneAt(target, offset);
    if (parent === undefined) return [];
    if (onDelete === 'setNull') {
      const where = fields.map((field) => [field, row[field]] as const);
      const patch = { table, key, fields: fields.map((field) => [field, null] as const), where, ...parent.range };
      this.#nulled.set(JSON.stringify([rowId(table, key), name, target, parent.deletedAt]), patch);
    }
    if (gone.length === 0) this.#kept.set(rowId(table, key), referrer);
    return gone.flatMap((one) => this.#add(one));
  }
}

function targetOf(reference: TableReference, row: Row | undefined): string | undefined {
  const key = row && referencedKey(reference, row);
  return key && rowId(reference.target, key);
}

function isCascade({ isDeleted, reference }: Referrer): boolean {
  return isDeleted && reference.onDelete === 'cascade';
}

/**
 * Returns a deleted row and the rows that its batch deleted by cascade. Removes the latter from `deleted`, which groups
 * the batch's deleted rows by the row that they reference.
 */
function withDescendants(first: Referrer, deleted: Map<string, readonly Referrer[]>): readonly GoneRow[] {
  const all = [first];
  for (const { reference, key } of all) {
    const id = rowId(reference.table, key);
    for (const child of deleted.get(id) ?? []) all.push(child);
    deleted.delete(id);
  }
  return all.map(({ reference: { table }, key, offset }) => ({ table, key, deletedAt: offset + 1, range: {} }));
}
