// Stages the history that a snapshot skips. Raft sends snapshots without asking, also those of a diverged leader. So
// while the cluster has findings, a node trusts no such snapshot. It keeps its folder until it can copy the state of a
// leader that is allowed to serve it. See docs/design/clusters.md#divergence.

import { MemoirError } from '../../../core/facade.js';
import { copyHistory, readWhole, summarizeSnapshot, type StagedHistory } from '../../../store/facade.js';
import type { SnapshotBytes } from '../../folder/folder-types.js';
import { divergenceRefusal, hasFindings } from '../divergence/findings.js';
import { REPORT_MS } from '../leader/members.js';
import type { Releases } from '../releases/releases.js';
import { sleep } from '../runtime.js';
import type { NodeMachines } from '../state/node-machines.js';
import type { NodeState } from '../state/node-state.js';
import { LeaderHistory, type LeaderHistoryParts } from './leader-history.js';
import type { HistoryEnd } from './serve-history.js';

export interface CopyParts extends LeaderHistoryParts {
  readonly machines: NodeMachines;
  readonly releases: Releases;
}

export interface Copy {
  readonly history?: Pick<StagedHistory, 'commit'> | undefined;
  /** The member whose state this is, if that is known. */
  readonly source?: string | undefined;
  /** True if the copy ends with a fresh snapshot of the leader, which the consensus library does not have. */
  readonly isFresh?: boolean;
  /** True for the state with which an erasure, or a restore of this node, begins a lineage. */
  readonly isOrigin?: boolean;
  readonly failure?: unknown;
}

export const WAITING_FOR = 'the history from the leader';

/** A copy starts over if the leader deletes history meanwhile, or is replaced within a page or a snapshot. */
const ATTEMPTS = 3;
const MAY_CHANGE: readonly string[] = ['OffsetCompacted', 'Damaged', 'FormatUnknown'];

/** @throws (rejects) if the node closes or halts, so that its next start tries again */
export async function tryToCopy(state: NodeState, stage: () => Promise<Copy>): Promise<Copy> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await stage();
    } catch (failure) {
      state.checkRunning();
      const mayChange = failure instanceof MemoirError && MAY_CHANGE.includes(failure.code);
      if (!mayChange || attempt === ATTEMPTS) return { failure };
    }
  }
}

/** Copies the history up to a snapshot. After a `failure`, the snapshot may be installed without it. */
export async function copyFromLeader(parts: CopyParts, end: SnapshotBytes): Promise<Copy> {
  const { state, runtime } = parts;
  const { agreement } = state;
  const isInDoubt = (): boolean => agreement.lineage === end.lineage && hasFindings(agreement.findings);
  // The snapshot stays suspect when the findings end, since its sender may have been replaced meanwhile.
  for (let isSuspect = isInDoubt(); ; isSuspect = true) {
    const copy = await tryToCopy(state, () => stageUpTo(parts, end, isSuspect));
    const isRestored = copy.failure instanceof MemoirError && copy.failure.code === 'LineageChanged';
    if (copy.history !== undefined || isRestored || !isInDoubt()) return copy;
    await sleep(runtime, REPORT_MS, state.closed);
  }
}

async function stageUpTo(parts: CopyParts, end: SnapshotBytes, isSuspect: boolean): Promise<Copy> {
  const { machines, state, connection } = parts;
  const { agreement } = state;
  const leader = new LeaderHistory(parts, end);
  const { judgement } = await leader.list();
  const { id } = connection()!.consensus;
  agreement.adopt(judgement, id);
  if (agreement.lineage === end.lineage && agreement.isDisputed(id))
    throw divergenceRefusal('this node keeps its state', 'it may be the right one');
  if (isSuspect || hasFindings(judgement.findings)) return await stageFreshState(parts, end);
  const stage = machines.current.folder!.stageHistory;
  return { history: await copyHistory({ source: leader, stage, end, head: sharedHead(parts, end) }) };
}

/** Stages a snapshot from the leader's folder that includes a batch, and the history before it. */
export async function stageFreshState(parts: CopyParts, known: HistoryEnd, including = known.offset): Promise<Copy> {
  const { machines, releases } = parts;
  const leader = new LeaderHistory(parts, known);
  const bytes = await readWhole(leader, { snapshot: await leader.saveSnapshot(including) });
  const end = { ...summarizeSnapshot(bytes, releases.codecs), bytes };
  releases.find(end.release, 'the snapshot');
  const stage = machines.current.folder!.stageHistory;
  const history = await copyHistory({
    source: new LeaderHistory(parts, end),
    stage,
    end,
    head: sharedHead(parts, end),
  });
  return { history, source: leader.onlySource, isFresh: true };
}

/** The newest batch of this node that a copy can continue; 0 if it must replace all. */
function sharedHead({ machines, state }: CopyParts, end: HistoryEnd): number {
  const { lineage, head } = machines.current.fsm.store;
  return lineage === end.lineage && head < end.offset && !state.agreement.isSuspect ? head : 0;
}
