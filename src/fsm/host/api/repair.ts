// Implements `node.repair`: the node takes the leadership, and rewrites the history as an erasure does, without erasing
// anything. See docs/design/clusters.md#repairs.

import { MemoirError, messageOf, type Abort } from '../../../core/facade.js';
import { erasedBeforeSequences, type ErasableCopy } from '../../../store/facade.js';
import type { Host } from '../host.js';
import type { Leader } from '../leader/leader.js';
import { REPORT_MS } from '../leader/members.js';
import { NO_ANSWER } from '../requests/requests.js';
import { Deadline } from '../runtime.js';
import { rowsAfterRepair } from '../subscriptions/position-rows.js';
import { HistoryRewrite, notDone, requireAllMembers, type Edited, type RewriteKind } from './history-rewrite.js';

const REPAIR: RewriteKind = {
  notDone: 'nothing was repaired',
  history: 'the history of this node',
  mayBeDone: (cause) => `the cluster may have been repaired: ${cause}. If the members still differ, repeat the call`,
  unfinished: (members, index) =>
    `the cluster is repaired, but ${members} may still be switching to the new history. A member has finished when ` +
    `its \`erasedBefore\` in node.status().members reaches ${index}`,
  endsDispute: true,
};

/** The least time between two requests for the leadership, in ms. Raft takes no entries during a transfer. */
const HANDOVER_MS = 2 * REPORT_MS;

export async function repairCluster(host: Host, deadline: Abort): Promise<void> {
  if (host.machines.current.folder === undefined)
    throw new MemoirError('OptionInvalid', 'repair needs a node with a `log`: restore its snapshot', { path: 'log' });
  checkMayBeChosen(host);
  await host.reads.catchUp(deadline, REPAIR.notDone);
  await requireAllMembers(host, REPAIR);
  const rewrite = new HistoryRewrite(host, await takeLeadership(host, deadline), REPAIR, deadline);
  await rewrite.run((copy) => finish(rewrite, copy));
}

function checkMayBeChosen({ state, consensus }: Host): void {
  const { agreement, members, waiting } = state;
  agreement.refuseIfDiverged(REPAIR.notDone);
  if (members.some(({ id, isVoter }) => id === consensus.id && !isVoter))
    throw notDone(REPAIR, 'this node has no vote, so it cannot lead. Choose a voter, or restore a backup of this one');
  if (waiting !== undefined && agreement.isDisputed(consensus.id))
    throw notDone(REPAIR, 'this node lacks commands. Choose another, or restore a backup of this one with `force`');
}

/** Requests go only to the leader, so only the leader can give its history to the others. */
async function takeLeadership(host: Host, deadline: Abort): Promise<Leader> {
  const { client, consensus, state, runtime } = host;
  let failure: unknown = NO_ANSWER;
  while (host.leader === undefined) {
    if (deadline.aborted) throw notDone(REPAIR, `this node has not become the leader: ${messageOf(failure)}`);
    checkMayBeChosen(host);
    const outcome = await client.attempt({ kind: 'hand-over', to: consensus.id }, deadline);
    failure = outcome?.status === 'rejected' ? outcome.reason : 'another member was elected';
    using pause = new Deadline(runtime, { timeoutMs: HANDOVER_MS });
    await state.until(() => host.leader !== undefined || deadline.aborted, pause);
  }
  return host.leader;
}

/** Unlike an erasure, it records no end of the old lineage: readers may have seen the batches of another member. */
async function finish({ host, lineage }: HistoryRewrite, copy: ErasableCopy): Promise<Edited> {
  const { fsm, release } = host.machines.current;
  const index = fsm.appliedIndex + 1;
  const offset = fsm.store.head + 1;
  const writes = { ...rowsAfterRepair(fsm, release.subscriptions, lineage), sequences: erasedBeforeSequences(index) };
  const meta = { command: 'memoir.repair', index, outcome: 'accepted', term: 0 };
  return { snapshot: await copy.finish(writes, meta, String(index)), offset, index };
}
