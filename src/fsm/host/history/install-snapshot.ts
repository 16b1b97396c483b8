import { isSameLog, MemoirError, messageOf, type Position } from '../../../core/facade.js';
import { endBeforeErasure, erasedBeforeIn, erasureOffset, type SnapshotSummary } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Proposals } from '../requests/proposals.js';
import { isRestoredBackup } from './restored-lineage.js';
import { copyFromLeader, tryToCopy, WAITING_FOR, type Copy, type CopyParts } from './stage-copy.js';

export interface InstallParts extends CopyParts {
  readonly proposals: Proposals;
}

interface Snapshot extends SnapshotSummary {
  readonly bytes: Uint8Array;
  /** The leader when the snapshot arrived. */
  readonly sender: string | undefined;
}

/** Replaces the state by a snapshot, unless the node has that state. A folder first gets the batches that it lacks. */
export async function installSnapshot(parts: InstallParts, snapshot: Snapshot): Promise<void> {
  const { machines, releases, state } = parts;
  if (state.isClosed || state.hasLostConsensus) return state.checkRunning();
  const { bytes } = snapshot;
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
  const erasedBefore = erasedBeforeIn(snapshot.sequences);
  const isErased = erasedBefore > 0 && snapshot.lineage !== lineage && isSameLog(snapshot.lineage, lineage);
  const prepared = canCopy && isErased ? await folder.erasure.findPrepared(snapshot.lineage) : undefined;
  const copy: Copy = canCopy && prepared === undefined ? await copyUpTo(parts, snapshot) : { history: prepared };
  if (isErased) await folder?.erasure.markStarted(erasedBefore);
  const isOrigin = prepared !== undefined || (state.isRestoring && snapshot.lineage !== lineage);
  await replaceByCopy(parts, { ...copy, isOrigin }, async () => {
    if (copy.history !== undefined) await machines.adopt(copy.history);
    else if (wanted.release === current.release && wanted.isActive === current.isActive && !retired.aborted)
      await fsm.restore(bytes);
    else await machines.replace(await machines.load(wanted, bytes), 'drop history');
  });
  const hasAllEntries = isErased && copy.isFresh !== true && addsOnlyErasure(snapshot, { lineage, offset: head });
  // Do not warn of missing batches for a prepared history: the node has already accepted its floor.
  finishInstall(parts, copy, { floor: prepared ? Infinity : floor, head, hasAllEntries });
  // Install again, since the snapshot may be newer than the erased history.
  if (prepared !== undefined) await installSnapshot(parts, snapshot);
}

/** Runs work that replaces the state by another node's. That counts towards no majority until it is confirmed. */
export function replaceByCopy({ machines, state }: CopyParts, copy: Copy, work: () => Promise<void>): Promise<void> {
  return state.replacing(async () => {
    await state.agreement.expectCopy();
    await work();
    await state.agreement.begin(machines.current, copy.isOrigin === true ? undefined : { source: copy.source });
  });
}

/**
 * An erasure adds a batch for each row, and one that moves the subscriptions. Without a record, it had one row. A
 * repair adds only the last of these batches.
 */
function addsOnlyErasure({ lineage, offset, sequences }: Snapshot, last: Position): boolean {
  if (offset === last.offset + 1) return true;
  const end = endBeforeErasure(last.lineage, lineage, sequences) ?? offset - 2;
  return end === last.offset && erasureOffset(sequences) === offset - 1;
}

/** The batches that a node had before a snapshot, or should have had. */
interface Before {
  readonly floor: number;
  readonly head: number;
  /** True if the snapshot adds only an erasure, so that pending proposals will still be answered. */
  readonly hasAllEntries?: boolean;
}

export function finishInstall(parts: InstallParts, copy: Copy, before: Before): void {
  const { machines, proposals, state } = parts;
  if (before.hasAllEntries !== true) proposals.giveUp('this node has got a snapshot in place of entries');
  // The library's snapshot may be of a diverged leader, or precede an activation that this node has skipped.
  state.wantsSnapshot ||= copy.isFresh === true;
  state.deletedBefore = 0;
  state.resume();
  const { fsm: next, folder } = machines.current;
  const isComplete = next.store.retainedFrom <= Math.max(before.floor, next.setup.hosted.deletedOffset + 1);
  if (folder !== undefined && (copy.history === undefined || !isComplete))
    state.report(historyBegins(next, before.head, copy.failure));
}

async function copyUpTo(parts: InstallParts, end: Snapshot): Promise<Copy> {
  const { machines, state, queue } = parts;
  const target = { stage: machines.current.folder!.stageHistory, end };
  const { backup } = state;
  // This blocks the consensus library, so that the restore lasts until this node can serve the history.
  if (backup?.lineage === end.lineage && backup.offset === end.offset)
    return await tryToCopy(state, async () => ({ history: await backup.history.copy(target) }));
  const copy = await queue.waitFor(WAITING_FOR, () => copyFromLeader(parts, end));
  const isOfSender = copy.history !== undefined && copy.isFresh !== true && state.leader === end.sender;
  return isOfSender ? { ...copy, source: end.sender } : copy;
}

/** @param head the newest batch that the node had before the snapshot @param cause why nothing was copied */
function historyBegins(fsm: ReplicatedFsm, head: number, cause: unknown): MemoirError {
  const floor = fsm.indexOf(Math.min(fsm.store.retainedFrom, fsm.store.head));
  const lost = head === 0 ? '' : ', and has deleted its earlier history';
  const why = cause === undefined ? '' : `. It could not copy the history: ${messageOf(cause)}`;
  const message = `this node has installed a snapshot${lost}: its history begins at index ${floor}${why}`;
  return new MemoirError('OffsetCompacted', message, { reason: 'HistoryIncomplete', isWarning: true, floor });
}
