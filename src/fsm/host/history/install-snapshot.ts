import { MemoirError, messageOf } from '../../../core/facade.js';
import { copyHistory, summarizeSnapshot, type SnapshotSummary, type StagedHistory } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Releases } from '../releases/releases.js';
import type { Proposals } from '../requests/proposals.js';
import type { NodeMachines } from '../state/node-machines.js';
import { LeaderHistory, type LeaderHistoryParts } from './leader-history.js';
import { isRestoredBackup } from './restored-lineage.js';

export interface InstallParts extends LeaderHistoryParts {
  readonly machines: NodeMachines;
  readonly releases: Releases;
  readonly proposals: Proposals;
}

type Snapshot = SnapshotSummary & { readonly bytes: Uint8Array };

/** A copy starts over if the leader deletes history meanwhile, or is replaced within a page. */
const ATTEMPTS = 3;

/** Replaces the state by a snapshot, unless the node has that state. A folder first gets the batches that it lacks. */
export async function installSnapshot(parts: InstallParts, bytes: Uint8Array): Promise<void> {
  const { machines, releases, proposals, state, queue } = parts;
  if (state.isClosed || state.hasLostConsensus) return state.checkRunning();
  const snapshot = { ...summarizeSnapshot(bytes, releases.codecs), bytes };
  const { fsm, retired, folder, ...current } = machines.current;
  const { lineage, head } = fsm.store;
  const floor = head > 0 && snapshot.lineage === lineage ? fsm.store.retainedFrom : 1;
  const covered = snapshot.lineage === lineage ? head : (fsm.setup.hosted.endOf(snapshot.lineage) ?? -1);
  // A halted node installs even an old snapshot, because it has dropped entries and must resume from there.
  if (snapshot.offset <= covered && state.halted === undefined) return;
  const wanted = { release: releases.find(snapshot.release, 'the snapshot'), isActive: snapshot.release.number > 0 };
  const canCopy =
    folder !== undefined && wanted.isActive && !retired.aborted && !isRestoredBackup(snapshot) && !state.isReplacing;
  if (canCopy) state.resume();
  const copy = canCopy ? await queue.waitFor('the history from the leader', () => tryToCopy(parts, snapshot)) : {};
  await state.replacing(async () => {
    if (copy.history !== undefined) await machines.adopt(copy.history);
    else if (wanted.release === current.release && wanted.isActive === current.isActive && !retired.aborted)
      await fsm.restore(bytes);
    else await machines.replace(await machines.load(wanted, bytes), 'drop history');
  });
  proposals.giveUp('this node has got a snapshot in place of entries');
  state.digests.reset();
  state.deletedBefore = 0;
  state.resume();
  const next = machines.current.fsm;
  const isComplete = next.store.retainedFrom <= Math.max(floor, next.setup.hosted.deletedOffset + 1);
  if (folder !== undefined && (copy.history === undefined || !isComplete))
    state.report(historyBegins(next, head, copy.failure));
}

/** @throws (rejects) if the node closes or halts, so that its next start tries again */
async function tryToCopy(parts: InstallParts, end: Snapshot): Promise<{ history?: StagedHistory; failure?: unknown }> {
  const { machines, state } = parts;
  const { fsm, folder } = machines.current;
  const { lineage, head } = fsm.store;
  const isPrefix = lineage === end.lineage && head < end.offset && state.digests.divergedAt === undefined;
  const copy = { source: new LeaderHistory(parts, end), stage: folder!.stageHistory, end, head: isPrefix ? head : 0 };
  for (let attempt = 1; ; attempt++) {
    try {
      return { history: await copyHistory(copy) };
    } catch (failure) {
      state.checkRunning();
      const mayChange = failure instanceof MemoirError && ['OffsetCompacted', 'Damaged'].includes(failure.code);
      if (!mayChange || attempt === ATTEMPTS) return { failure };
    }
  }
}

/** @param head the newest batch that the node had before the snapshot @param cause why nothing was copied */
function historyBegins(fsm: ReplicatedFsm, head: number, cause: unknown): MemoirError {
  const floor = fsm.indexOf(Math.min(fsm.store.retainedFrom, fsm.store.head));
  const lost = head === 0 ? '' : ', and has deleted its earlier history';
  const why = cause === undefined ? '' : `. It could not copy the history: ${messageOf(cause)}`;
  const message = `this node has installed a snapshot${lost}: its history begins at index ${floor}${why}`;
  return new MemoirError('OffsetCompacted', message, { reason: 'HistoryIncomplete', isWarning: true, floor });
}
