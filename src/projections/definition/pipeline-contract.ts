// What projections need of pipelines. The implementation comes with a pipeline's definition, so that other programs do
// not bundle it.
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../../engine/tables/engine.js';

export interface PipelineDefinition {
  /** What one subscription lasts for: a batch in a store's `projections`, and the whole build with `store.project`. */
  readonly scope: 'batch' | 'build';
  /** @param onError receives errors that fail no batch, such as those of the pipeline's teardown */
  readonly newRun: (scope: PipelineDefinition['scope'], onError: (error: MemoirError) => void) => PipelineRun;
  /** Folds batches into two empty builds, and resumes the second before each batch. @throws `Defect` if they differ */
  readonly compareRuns: (continuous: PipelineBuild, resuming: PipelineBuild, batches: Iterable<AnyBatch>) => void;
}

/**
 * Feeds batches to a pipeline. The pipeline's folds get it instead of `tx`.
 *
 * The state of operators cannot be rolled back. So with the scope `build`, a run must get each batch once, and its
 * first failure is final. With the scope `batch`, neither that state nor a failure outlives `leave`.
 */
export interface PipelineRun {
  /** False before the first batch, after `unsubscribe`, and after a failure. */
  readonly isSubscribed: boolean;
  /** Called after a failure between batches, which the next `enter` throws. */
  onFailure: (() => void) | undefined;
  /** Starts a batch, and subscribes if necessary. @param tx what a fold would get @throws `ProjectionFailed` */
  enter(tx: object, offset: number): void;
  /** Call it after the input of a batch. @throws `ProjectionFailed` if the batch would lose a write */
  finish(): void;
  /** Call it after each `enter`, even one that throws. */
  leave(): void;
  /** Skips a batch without input. Returns false, and does nothing, unless the pipeline is subscribed. */
  trySkip(offset: number): boolean;
  /** Discards the state of the operators. Call it when the build ends, or something else changes its tables. */
  unsubscribe(): void;
}

export interface PipelineBuild {
  readonly engine: Engine;
  fold(batch: AnyBatch, take: (changes: readonly AnyChange[]) => void): void;
  unsubscribe(): void;
}
