// Without the first batches, no scrub can show what the plain operators of a resumed pipeline have lost. So a copy of
// the pipeline gets each batch twice before the projection folds it, which reveals operators that count or accumulate.

import { copyRows } from '../../engine/tables/copy-rows.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import { foldError } from '../../projections/building/fold-retry.js';
import { batchOfChanges, StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { failBatch, searchWhileRunning } from '../../projections/checks/state-search.js';
import { inputsIn, type ProjectionDefinition } from '../../projections/definition/projection.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { FullParts } from '../full-parts.js';

export class Rehearsal {
  #copy: StandaloneProjection | undefined;
  #inputsLeft: number;

  constructor({ engine, settings }: FullParts, definition: ProjectionDefinition) {
    const copied = new Engine(definitionsOf(engine), settings.filterRows);
    copyRows(engine.tables, engine.version, copied);
    const search = { isExhaustive: false, onFound: failBatch };
    this.#copy = new StandaloneProjection({ engine: copied, definition, settings, search });
    this.#inputsLeft = searchWhileRunning(settings).inputs!;
  }

  /** @throws `ProjectionFailed` if the pipeline has hidden state */
  fold(batch: AnyBatch): void {
    const copy = this.#copy;
    if (copy === undefined) return;
    const inverse = batch.changes
      .filter(({ table }) => copy.sources.has(table))
      .map(({ table, before, after }) => changeOf(copy.engine.tables.get(table)!, after, before));
    const error = foldError(() => {
      for (const one of [batch, batchOfChanges(inverse, batch), batch]) copy.fold(one);
    });
    copy.engine.trim(copy.engine.version, Infinity);
    this.#inputsLeft -= inputsIn(copy.definition, batch);
    if (error !== undefined || this.#inputsLeft <= 0) this.end();
    // Other errors prove nothing: a pipeline may refuse a repeated event.
    if (error?.reason === 'HiddenState') throw error;
  }

  end(): void {
    this.#copy?.unsubscribe();
    this.#copy = undefined;
  }
}
