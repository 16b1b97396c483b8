// A merge after a replay must account for every batch up to its own, although the parent goes on committing. So it
// replays the later batches, too: most in time slices, and the last ones in the same turn as its commit.

import type { StoreWriter } from '../../core/store-writer.js';
import { MemoirError } from '../../platform/errors.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { LaterBatches } from './fork-link.js';

/** An attempt fails only if a batch that has come during it needs data that are not in memory. */
const ATTEMPTS_MAX = 50;

/**
 * Replays all later batches, then runs `work` in the same event loop turn as the last of them.
 *
 * @param writer undefined if `work` commits nothing
 */
export async function afterLaterBatches(
  later: LaterBatches,
  committer: Committer,
  writer: StoreWriter | undefined,
  work: () => unknown,
): Promise<unknown> {
  // On a shared log, do not replay pending batches: they can be reverted, which the fork's copy cannot follow.
  const mayRevert = (): boolean => writer?.commitExclusively !== undefined && committer.pending.length > 0;
  const attempt = (): unknown => (!mayRevert() && later.finish() ? work() : undefined);
  for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
    await later.read();
    const result = await (writer === undefined
      ? attempt()
      : (writer.commitExclusively?.(attempt) ?? writer.commit(attempt)));
    if (result !== undefined) return result;
    await committer.waitForPending(false);
  }
  throw new MemoirError(
    'Conflict',
    'the merge cannot keep up with the commands of the store: merge again when fewer come',
  );
}
