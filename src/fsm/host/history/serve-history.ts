import { MemoirError } from '../../../core/facade.js';
import type { HistoryPart, HistorySource } from '../../../store/facade.js';
import type { LeaderParts } from '../leader/leader-parts.js';
import { refused } from '../proposals.js';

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
  if (state.isReplacing || state.waiting !== undefined || (isSameLog && fsm.store.head < offset))
    throw refused('the leader has not caught up');
  if (!isSameLog) throw new MemoirError('LineageChanged', 'the leader has another lineage');
  return folder.history;
}
