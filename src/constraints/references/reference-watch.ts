import type { Engine } from '../../engine/tables/engine.js';
import type { AnyChange } from '../../log/batch.js';
import { checkReferencesInSlices } from './check-stored-references.js';
import { firstReferrer, missingKey, type References, type TableReference } from './references.js';

/** Checks references while batches of a program that may lack them are applied. Only the first check reads all rows. */
export class ReferenceWatch {
  readonly #engine: Engine;
  readonly #references: References;
  readonly #onError: (error: unknown) => void;
  /** The references with `existing: 'report'` whose broken rows have been reported. */
  readonly #reported = new Set<TableReference>();
  /** The references that may be broken. */
  readonly #suspects: Set<TableReference>;

  constructor(engine: Engine, references: References, onError: (error: unknown) => void) {
    this.#engine = engine;
    this.#references = references;
    this.#onError = onError;
    this.#suspects = new Set(references.all);
  }

  /** Call after each batch has been applied. */
  add(changes: readonly AnyChange[]): void {
    if (this.#references.isEmpty) return;
    const { tables } = this.#engine;
    for (const { table, key, after } of changes) {
      if (after === undefined) {
        for (const one of this.#references.to(table))
          if (firstReferrer(tables, one, tables.get(table)!.toPrimaryKey(key)) !== undefined) this.#suspects.add(one);
      } else {
        for (const one of this.#references.from(table))
          if (missingKey(tables, one, after) !== undefined) this.#suspects.add(one);
      }
    }
  }

  /** Checks all rows of the references that may be broken. @throws (rejects) as `checkStoredReferences` */
  async check(): Promise<void> {
    for (const reference of this.#suspects) {
      this.#suspects.delete(reference);
      if (this.#reported.has(reference)) continue;
      const onError = (error: unknown): void => {
        this.#reported.add(reference);
        this.#onError(error);
      };
      await checkReferencesInSlices(this.#engine, { references: { all: [reference] }, onError });
    }
  }
}
