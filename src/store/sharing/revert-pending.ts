import { revertBatch } from '../../engine/tables/apply-batch.js';
import type { LogSharing } from '../../txn/commit/log-sharing.js';
import type { FullParts } from '../full-parts.js';

/** Reverts transactions that were not in the log when another process appended to it. */
export function revertPending(
  { engine, transactions, allMetadata, projector, projectionPast, projectionGuard, committer }: FullParts,
  batches: Parameters<LogSharing['revert']>[0],
): void {
  transactions.forbidDuring(() => {
    for (const batch of batches.toReversed()) revertBatch(engine, batch);
  });
  allMetadata.at(-1)!.revert(batches, committer.pendingBatches);
  projector?.rollBackTo(committer.head);
  projectionPast.rollBackTo(committer.head);
  projectionGuard.update(committer.head);
}
