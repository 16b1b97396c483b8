import type { Row } from '../codecs/definitions/index-definition.js';
import { cloneStored } from '../codecs/values/plain-data.js';
import type { AnyBatch, AnyChange } from '../log/batch.js';
import { applyChange } from '../engine/tables/apply-batch.js';
import { invertChange } from '../engine/tables/diff.js';
import { changeOf } from '../txn/writes/row-change.js';
import { transactionFor } from './building/standalone-projection.js';
import { isClose } from './row-differences.js';
import type { ProjectionDefinition } from './definition/projection.js';
import { probing } from './fold-probe.js';
import type { ProjectionParts } from './projections-feature.js';
import { foldGuarded, foldOne, runnable, type Runnable } from './run-folds.js';

/** Where the folds give another row than the stored one. */
export interface Mismatch {
  readonly table: string;
  readonly offset: number;
}

interface FoldedRow {
  /** Identifies the row by its table and key. */
  readonly change: AnyChange;
  readonly row: Row | undefined;
}

/**
 * Folds stored batches again, from the newest to the oldest. It rewinds the store's own tables in a transaction that is
 * always rolled back, because copying large tables would be too slow.
 */
export class FoldTrial {
  readonly #parts: ProjectionParts;
  readonly #projection: Runnable;

  private constructor(parts: ProjectionParts, definition: ProjectionDefinition) {
    this.#parts = parts;
    this.#projection = runnable(definition, parts.settings, () => {});
  }

  /** @returns undefined if `work` throws, as it does if an old row does not fit a new index */
  static run<A>(
    parts: ProjectionParts,
    definition: ProjectionDefinition,
    work: (trial: FoldTrial) => A,
  ): A | undefined {
    const { engine, transactions } = parts;
    engine.begin();
    try {
      return transactions.forbidDuring(() => work(new FoldTrial(parts, definition)));
    } catch {
      return undefined;
    } finally {
      engine.rollback(0);
      engine.endTransaction();
    }
  }

  /** Goes from the state after a batch to the one before it. */
  revert({ offset, changes }: AnyBatch): void {
    const { tables, sources } = this.#projection.definition;
    this.#revert(offset, [...changesOf(sources, changes), ...changesOf(tables, changes)]);
  }

  /** Folds a batch again, and compares the rows. The tables must be in the state after it, and are left unchanged. */
  compare(batch: AnyBatch, hasOtherFields: boolean): Mismatch | undefined {
    const folded = this.#fold(batch, foldOne, this.#projection);
    const differing = folded.find(({ change, row }) => !isClose(row, this.#rowOf(change)));
    if (differing === undefined) return undefined;
    // An unchanged fold can differ too, if it is impure or depends on property order or identity. Rule that out only
    // after a mismatch, because the guard replaces globals.
    const probe = runnable(probing(this.#projection.definition, hasOtherFields), this.#parts.settings, () => {});
    const again = this.#fold(batch, foldGuarded, probe);
    if (
      !isClose(
        folded.map(({ row }) => row),
        again.map(({ row }) => row),
      )
    )
      return undefined;
    return { table: differing.change.table, offset: batch.offset };
  }

  /** The rows that the batch or the folds have written, as the folds leave them. None if a fold throws. */
  #fold(batch: AnyBatch, fold: typeof foldOne, projection: Runnable): readonly FoldedRow[] {
    const { engine, settings } = this.#parts;
    const { tables, sources } = projection.definition;
    // Copy the rows, because the store shares them and production mode does not protect them from mutation.
    const input = cloneStored(changesOf(sources, batch.changes));
    const output = cloneStored(changesOf(tables, batch.changes));
    const { savepoint } = engine;
    const tx = transactionFor(batch, engine, settings);
    try {
      this.#revert(batch.offset, output);
      fold(projection, tx, input, cloneStored(batch.events));
      return [...output, ...engine.changes(changeOf, savepoint)].map((change) => ({
        change,
        row: this.#rowOf(change),
      }));
    } catch {
      return [];
    } finally {
      tx.end();
      engine.rollback(savepoint);
    }
  }

  #revert(offset: number, changes: readonly AnyChange[]): void {
    for (const change of changes.toReversed()) applyChange(this.#parts.engine, offset, invertChange(change));
  }

  #rowOf({ table: name, key }: AnyChange): Row | undefined {
    const table = this.#parts.engine.tables.get(name)!;
    return table.rowByKey(table.toPrimaryKey(key));
  }
}

function changesOf(tables: ReadonlyMap<string, unknown>, changes: readonly AnyChange[]): readonly AnyChange[] {
  return changes.filter(({ table }) => tables.has(table));
}
