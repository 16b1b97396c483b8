import type { VerifiedStores } from '../../projections/checks/verified-stores.js';
import { isForLackOfRoom } from '../../projections/new-build.js';
import type { RecoveredStore } from '../recovery/recover-store.js';

interface VerifyOptions {
  /** The plan of the log. That of a tenant has what the process has verified before. */
  readonly plan?: object;
  /** The projections that a standby has verified. */
  readonly known?: readonly string[] | undefined;
  /** True to leave a failure to `Verifier.settle`. */
  readonly postponesFailure?: boolean;
}

/**
 * Recovers a store, and compares its projections with the log, before anything is written. If the heap has no room for
 * a second copy of a projection, it compares hashes in place of the loaded rows, and then recovers the store again.
 *
 * @throws (rejects) `ProjectionStale` if the rows of a projection differ, and no build may replace them
 */
export async function recoverVerified<R extends RecoveredStore>(
  recover: (isRepeated: boolean) => Promise<R>,
  { plan, known, postponesFailure = false }: VerifyOptions,
): Promise<R> {
  const { verifiedStores } = (plan ?? {}) as { readonly verifiedStores?: VerifiedStores };
  for (let hashed: readonly string[] | undefined; ;) {
    const recovery = await recover(hashed !== undefined);
    const { verifier, log, feed, streams } = recovery.parts;
    verifier.start(recovery.archive, hashed ?? known ?? verifiedStores?.take(log));
    try {
      await (hashed === undefined ? verifier.checkIfRoom() : verifier.check());
    } catch (error) {
      if (isForLackOfRoom(error) && hashed === undefined) {
        hashed = await verifier.checkWithoutRows();
        streams.close();
        log.close();
        continue;
      }
      if (!postponesFailure) throw error;
    }
    if (verifiedStores !== undefined) feed.add({ end: () => verifiedStores.remember(log, verifier.verified) });
    return recovery;
  }
}
