import { approximateBytes } from '../../snapshots/encoding/stored-batches.js';
import type { Correction } from '../../corrections/erasure/refolding/follower-erasure.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { parkedSequences } from '../../log/system-catalog/parked-batches.js';
import type { MemoirError } from '../../platform/errors.js';
import { withParked } from '../../projections/building/parked-batches.js';
import type { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { projectedBatch } from '../../projections/projected-batch.js';
import type { ProjectedStart } from './projection-start.js';

/**
 * Folds a batch of the source, and commits the result as a batch of the background projection.
 *
 * @param fold passes its changes on while they can still be undone
 * @param sequencesOf returns the sequences of the new batch, once it has been folded
 */
export function commitFolded(
  start: ProjectedStart,
  batch: AnyBatch,
  fold: (take: (changes: readonly AnyChange[]) => void) => void,
  sequencesOf: (() => AnyBatch['sequences']) | undefined,
): void {
  const { engine, metadata, committer } = start.parts;
  let made: AnyBatch | undefined;
  const take = (changes: readonly AnyChange[]): void => {
    made = projectedBatch(batch, changes, sequencesOf?.());
    committer.prepare(made);
  };
  withoutWrites(start, () => fold(take));
  metadata.apply(made!);
  committer.commit(made!, engine.version, approximateBytes(made!));
}

/** Commits a batch without folding it, and reports it. @throws if that would exceed `parkedMax` */
export function commitParked(
  start: ProjectedStart,
  state: StandaloneProjection,
  batch: AnyBatch,
  error: MemoirError,
  correction: Correction | undefined,
): void {
  const { policy, progress } = start;
  progress.parked = withParked(progress.parked, { offset: batch.offset, error }, policy);
  const sequences = () => ({ ...correction?.sequences?.(), ...parkedSequences([batch.offset]) });
  commitFolded(start, batch, (take) => state.skip(batch, take, correction), sequences);
  policy.onError(error);
}

/** Commits a batch without folding it, until an upstream projection has been built. */
export function commitDeferred(start: ProjectedStart, state: StandaloneProjection, batch: AnyBatch): void {
  start.progress.hasDeferred = true;
  commitFolded(start, batch, (take) => state.skip(batch, take), undefined);
}

/** Runs `work` with transactions forbidden: folds must write neither to the projection's store nor to its source. */
export function withoutWrites({ source, parts }: ProjectedStart, work: () => void): void {
  source.transactions.forbidDuring(() => parts.transactions.forbidDuring(work));
}
