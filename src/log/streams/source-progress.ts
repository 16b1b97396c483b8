import type { Abort } from '../../platform/async/abort.js';

/** How far a background projection is behind its source. The waits reject if it stops first. */
export interface SourceProgress {
  /** The head of the store that it follows, directly or through other projections. */
  readonly sourceHead: number;
  /** True from a restore of that store until the projection has been rebuilt. */
  readonly isOutdated: boolean;
  /** True if the projection is outdated or lacks batches. False after `close`, unless it had failed. */
  readonly isBehind: boolean;
  whenRebuilt(signal: Abort | undefined): Promise<void>;
  /** Waits for the batches that the store has now. It does not ask a shared log for more. */
  whenFolded(signal: Abort | undefined): Promise<void>;
}

/** Returns a test of whether an offset has reached the present head of the source, which a restore can lower. */
export function reachesSource(progress: SourceProgress | undefined): (offset: number) => boolean {
  const head = progress?.sourceHead ?? 0;
  return (offset) => progress === undefined || (!progress.isOutdated && offset >= Math.min(head, progress.sourceHead));
}
