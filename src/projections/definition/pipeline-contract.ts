// What projections need of pipelines. The implementation comes with a pipeline's definition, so that other programs do
// not bundle it.
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../../engine/tables/engine.js';

export interface PipelineDefinition {
  /** @param onError receives errors of the pipeline's teardown */
  newRun(onError: (error: MemoirError) => void): PipelineRun;
  /** Folds batches into two empty builds, and resumes the second before each batch. @throws `Defect` if they differ */
  compareRuns(continuous: PipelineBuild, resuming: PipelineBuild, batches: Iterable<AnyBatch>): void;
}

/**
 * The subscription of one build, which the pipeline's folds get instead of `tx`. The state of operators cannot be
 * rolled back, so a run must get each batch once, and its first failure is final.
 */
export interface PipelineRun {
  /** False before the first batch, after `unsubscribe`, and after a failure. */
  readonly isSubscribed: boolean;
  /** Called after a failure between batches, which the next `enter` throws. */
  onFailure: (() => void) | undefined;
  /** Starts a batch, and subscribes if necessary. @param tx what a fold would get @throws `ProjectionFailed` */
  enter(tx: object, offset: number): void;
  /** Call it after the input of a batch. @throws `ProjectionFailed` if a write was created but not emitted */
  checkWrites(): void;
  leave(): void;
  /** Discards the state of the operators. Call it when the build ends, or something else changes its tables. */
  unsubscribe(): void;
}

export interface PipelineBuild {
  readonly engine: Engine;
  fold(batch: AnyBatch, take: (changes: readonly AnyChange[]) => void): void;
  unsubscribe(): void;
}
