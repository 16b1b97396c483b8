import { MemoirError, show, type Abort } from '../../../core/facade.js';
import { toJson } from '../envelope.js';
import type { Host } from '../host.js';
import { failureAfter } from '../requests/proposals.js';
import { lastOffsetUpTo, type NodeMachine } from '../state/node-machines.js';

/** Implements `node.deleteHistory`. */
export async function deleteHistory(host: Host, before: number, waitForSubscribers: boolean, deadline: Abort) {
  const { machines } = host;
  await host.reads.catchUp(deadline);
  const { fsm } = machines.current;
  if (!Number.isSafeInteger(before) || before < 0 || before > fsm.appliedIndex)
    throw new MemoirError('OffsetInvalid', `the index must be from 0 to ${fsm.appliedIndex}, got ${before}`);
  const control = { kind: 'delete-history', before, offset: fsm.findOffset(before) ?? -1 } as const;
  if (waitForSubscribers) await whenRead(host, before, deadline);
  await host.propose(toJson(control), deadline, () => {
    host.state.agreement.refuseIfDiverged('no history was deleted');
    refuseDuringRebuild(machines.current);
    return machines.current.release;
  });
  await whenDeleted(host, before, deadline).catch((error: unknown) =>
    Promise.reject(failureAfter('the members are deleting the history', error)),
  );
}

async function whenDeleted({ state, consensus }: Host, before: number, deadline: Abort): Promise<void> {
  // Ask the consensus library, since the leader's list may lack a member that has just joined.
  const ids = (await consensus.members()).map(({ id }) => id);
  const hasDeleted = (id: string) => (state.members.find((one) => one.id === id)?.deletedBefore ?? 0) >= before;
  const left = () => ids.filter((id) => !hasDeleted(id));
  if (await state.until(() => left().length === 0, deadline)) return;
  throw new MemoirError(
    'WaitAborted',
    `the history is not yet deleted on ${left().join(', ')}, which will do so later`,
  );
}

function refuseDuringRebuild({ fsm }: NodeMachine): void {
  const [projection] = fsm.writeSets!.rebuilds.needingHistory;
  if (projection === undefined) return;
  const message = `no history was deleted, because the projection ${projection} is yet to be built from it`;
  throw new MemoirError('ProjectionStale', `${message}. Wait for node.waitForRebuilds()`, { projection });
}

/** Waits until the named subscribers of all members have acknowledged the batches up to an index. */
async function whenRead({ state, machines, consensus, subscriptions }: Host, index: number, deadline: Abort) {
  const last = lastOffsetUpTo(machines.current.fsm, index);
  const ids = (await consensus.members()).map(({ id }) => id);
  const behind = (offsets: Readonly<Record<string, number>>, place: string): string[] =>
    Object.entries(offsets).flatMap(([name, offset]) =>
      offset < last ? `${show(name)} ${place} is at offset ${offset}` : [],
    );
  const ofMember = (id: string): string[] => {
    if (id === consensus.id) return behind(subscriptions.localOffsets(), `on ${id}`);
    const { consumers, appliedIndex = 0 } = state.members.find((one) => one.id === id) ?? {};
    if (consumers !== undefined && appliedIndex >= index) return behind(consumers, `on ${id}`);
    return [`${id} has not reported its subscribers`];
  };
  let reasons: readonly string[] = [];
  const isRead = (): boolean => {
    reasons = [...behind(subscriptions.clusterOffsets(), 'of the cluster'), ...ids.flatMap(ofMember)];
    return reasons.length === 0;
  };
  if (await state.until(isRead, deadline)) return;
  const problem = `no history was deleted, because subscribers may need the batches up to ${last}`;
  throw new MemoirError('WaitAborted', `${problem}: ${reasons.join(', ')}`, { reasons });
}
