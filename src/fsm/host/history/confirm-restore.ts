import type { Abort } from '../../../core/facade.js';
import type { Host } from '../host.js';
import { isRefusal } from '../requests/proposals.js';

/**
 * Resolves if a restore is committed although `Leader.restore` has failed, as it does when the leader changes. The
 * lineage of this node does not prove that, since a leader can install a snapshot before it is committed. A
 * linearizable read does: it ends only when this node has the lineage of the current leader.
 *
 * @param lineage that of the snapshot
 * @throws (rejects) `failure` otherwise
 */
export async function confirmRestore(host: Host, lineage: string, failure: unknown, deadline: Abort): Promise<void> {
  if (isRefusal(failure)) throw failure;
  const [read] = await Promise.allSettled([host.reads.catchUp(deadline)]);
  if (read.status === 'rejected' || host.machines.current.fsm.store.lineage !== lineage) throw failure;
}
