import { MemoirError } from '../../../core/facade.js';
import type { HistoryPart, HistorySource } from '../../../store/facade.js';
import type { LeaderParts } from '../leader/leader-parts.js';
import { refused } from '../requests/proposals.js';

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

/** Answers a member from the leader's folder. @throws (rejects) `LogRefused` if the member should ask again */
export async function serveHistory(parts: LeaderParts, request: ListHistory | ReadHistory): Promise<unknown> {
  // A new leader may have yet to get the entry or the snapshot that gives it this lineage.
  if (parts.machines.current.fsm.store.lineage !== request.lineage) await parts.consensus.readBarrier();
  const source = sourceOf(parts, request);
  const result = request.kind === 'list-history' ? source.list() : source.read(request.part, request.at);
  // A restore may have replaced the files while they were read.
  return await result.finally(() => {
    if (sourceOf(parts, request) !== source) throw refused('the state was replaced');
  });
}

function sourceOf({ machines, state }: LeaderParts, { lineage, offset }: HistoryEnd): HistorySource {
  const { fsm, folder } = machines.current;
  if (folder === undefined) throw new MemoirError('OffsetCompacted', 'the leader has no folder');
  const isSameLog = fsm.store.lineage === lineage;
  const end = isSameLog ? fsm.store.head : (fsm.setup.hosted.endOf(lineage) ?? -1);
  // A leader that waits for a verdict still serves history: the verdict may need this member.
  if (offset <= end && !state.isReplacing) return folder.history;
  if (isSameLog || state.isReplacing || state.waiting !== undefined) throw refused('the leader has not caught up');
  throw new MemoirError('LineageChanged', 'the leader has another lineage');
}
