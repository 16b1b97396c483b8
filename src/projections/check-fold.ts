import type { AnyBatch } from '../log/batch.js';
import { sharingGuard } from '../platform/runtime/purity-guard.js';
import { tablesForRebuild, type StandaloneProjection } from './building/standalone-projection.js';
import { withScope, type ProjectionDefinition } from './definition/projection.js';
import { emptyState } from './new-build.js';
import type { ProjectionParts } from './projections-feature.js';

/** Folds batches into empty tables for a check. A pipeline runs twice, to reveal state outside its tables. */
export class CheckFold implements Disposable {
  readonly state: StandaloneProjection;
  /** The run of a pipeline that stays subscribed between batches. */
  readonly #continuous: StandaloneProjection | undefined;

  constructor(definition: ProjectionDefinition, owner: ProjectionParts) {
    const tables = tablesForRebuild(definition, owner.engine);
    this.state = emptyState(owner, definition, tables);
    this.#continuous = definition.pipeline && emptyState(owner, withScope(definition, 'build'), tables);
  }

  /** @throws `Defect` if a pipeline has state outside its tables; `ProjectionFailed`, `ImpureFold` */
  add(batches: Iterable<AnyBatch>): void {
    const { pipeline } = this.state.definition;
    sharingGuard(() => {
      if (pipeline !== undefined) pipeline.compareRuns(this.#continuous!, this.state, batches);
      else for (const batch of batches) this.state.buildFold(batch);
    });
  }

  [Symbol.dispose](): void {
    this.state.unsubscribe();
    this.#continuous?.unsubscribe();
  }
}
