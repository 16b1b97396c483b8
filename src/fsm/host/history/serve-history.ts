import { MemoirError } from '../../../core/facade.js';
import type { HistoryListing, HistoryPart, HistorySource } from '../../../store/facade.js';
import { divergenceRefusal, type Judgement } from '../divergence/findings.js';
import type { LeaderParts } from '../leader/leader-parts.js';
import { refused } from '../requests/proposals.js';

const NOT_CAUGHT_UP = 'the leader has not caught up';

/** The snapshot that a member has to install. */
export interface HistoryEnd {
  readonly lineage: string;
  readonly offset: number;
}

export interface ListHistory extends HistoryEnd {
  readonly kind: 'list-history';
}

export interface ReadHistory extends HistoryEnd {
  readonly kind: 'read-history';
  readonly part: HistoryPart;
  readonly at: number;
}

export interface FindHead extends HistoryEnd {
  readonly kind: 'find-head';
}

export interface SaveSnapshot extends HistoryEnd {
  readonly kind: 'save-snapshot';
  readonly including: number;
}

export interface LeaderListing extends HistoryListing {
  readonly judgement: Judgement;
}

export type HistoryRequest = ListHistory | ReadHistory | FindHead | SaveSnapshot;

/** Answers a member from the leader's folder. @throws (rejects) `LogRefused` if the member should ask again */
export async function serveHistory(parts: LeaderParts, request: HistoryRequest): Promise<unknown> {
  const { erasedCopy } = parts.state;
  const isOffered =
    erasedCopy?.end.lineage === request.lineage && parts.machines.current.fsm.store.lineage !== request.lineage;
  if (isOffered && !parts.state.isRestoring) return await answer(parts, erasedCopy.history, request);
  // A new leader may have yet to get the newest entries, or the entry or snapshot that gives it this lineage.
  if (request.kind === 'find-head' || parts.machines.current.fsm.store.lineage !== request.lineage)
    await parts.consensus.readBarrier();
  const source = sourceOf(parts, request);
  checkMayServe(parts);
  const result = answer(parts, source, request);
  // A restore may have replaced the files while they were read.
  return await result.finally(() => {
    if (sourceOf(parts, request) !== source) throw refused('the state was replaced');
  });
}

/** Refuses to spread a state that is wrong, or that absent voters may find wrong. */
function checkMayServe({ state: { agreement }, consensus }: LeaderParts): void {
  const what = 'the history cannot be copied';
  agreement.refuseIfDiverged(what, 'the leader');
  if (agreement.awaitsVoters && agreement.isDisputed(consensus.id))
    throw divergenceRefusal(what, agreement.dispute!.problem);
}

async function answer({ machines, state }: LeaderParts, source: HistorySource, request: HistoryRequest) {
  const { fsm, folder } = machines.current;
  switch (request.kind) {
    case 'list-history':
      return { ...(await source.list()), judgement: state.agreement.judgement } satisfies LeaderListing;
    case 'read-history':
      return await source.read(request.part, request.at);
    case 'find-head':
      if (state.waiting !== undefined && state.rejecting === undefined) throw refused(NOT_CAUGHT_UP);
      return fsm.store.head;
    case 'save-snapshot': {
      if (fsm.store.head < request.including) throw refused(NOT_CAUGHT_UP);
      const newest = async () => (await source.list()).snapshots[0] ?? 0;
      // Check for a snapshot first: an earlier request that timed out may have saved one.
      if ((await newest()) < request.including) await folder!.saveSnapshot();
      return await newest();
    }
  }
}

function sourceOf({ machines, state }: LeaderParts, { lineage, offset }: HistoryEnd): HistorySource {
  const { fsm, folder } = machines.current;
  if (folder === undefined) throw new MemoirError('OffsetCompacted', 'the leader has no folder');
  const isSameLog = fsm.store.lineage === lineage;
  const end = isSameLog ? fsm.store.head : (fsm.setup.hosted.endOf(lineage) ?? -1);
  // A leader that waits for a verdict still serves history: the verdict may need this member.
  if (offset <= end && !state.isReplacing) return folder.history;
  if (isSameLog || state.isReplacing || state.waiting !== undefined) throw refused(NOT_CAUGHT_UP);
  throw new MemoirError('LineageChanged', 'the leader has another lineage');
}
