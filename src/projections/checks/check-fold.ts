import type { AnyBatch } from '../../log/batch.js';
import { sharingGuard } from '../../platform/runtime/purity-guard.js';
import { tablesForRebuild, type StandaloneProjection } from '../building/standalone-projection.js';
import { withScope, type ProjectionDefinition } from '../definition/projection.js';
import { emptyState } from '../new-build.js';
import type { ProjectionParts } from '../projections-feature.js';

interface CheckFoldOptions {
  /** False if no fold reads a source. */
  readonly copiesSources: boolean;
  /** True to run a pipeline twice, which reveals state outside its tables. It needs `copiesSources`. */
  readonly findsHiddenState: boolean;
}

/** Folds batches into empty tables for a check. */
export class CheckFold implements Disposable {
  readonly state: StandaloneProjection;
  /** The run of a pipeline that stays subscribed between batches. */
  readonly #continuous: StandaloneProjection | undefined;

  constructor(definition: ProjectionDefinition, owner: ProjectionParts, options: CheckFoldOptions) {
    const tables = tablesForRebuild(definition, owner.engine, options.copiesSources);
    this.state = emptyState(owner, definition, tables);
    if (definition.pipeline !== undefined && options.findsHiddenState)
      this.#continuous = emptyState(owner, withScope(definition, 'build'), tables);
  }

  /** @throws `Defect` if a pipeline has state outside its tables; `ProjectionFailed`, `ImpureFold` */
  add(batches: Iterable<AnyBatch>): void {
    const { state } = this;
    sharingGuard(() => {
      if (this.#continuous !== undefined) state.definition.pipeline!.compareRuns(this.#continuous, state, batches);
      else for (const batch of batches) state.buildFold(batch);
    });
  }

  [Symbol.dispose](): void {
    this.state.unsubscribe();
    this.#continuous?.unsubscribe();
  }
}
