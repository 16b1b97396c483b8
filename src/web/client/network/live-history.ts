import type { Observable } from 'rxjs';

import { equalPlain, freezePlain, GuardedObservable, type Position } from '../../../core/facade.js';
import type { HistoryResponse } from '../../protocol/history.js';
import type { ClientStatus, SyncedHistory } from '../client-types.js';
import { RetryLoop } from './retry-loop.js';
import { hasReached } from '../local/server-state.js';
import { needOf, noStoreOf, ServerError } from './transport.js';

export interface HistoryParts {
  /** Keeps the row synced while it has a subscriber. */
  readonly row: Observable<unknown>;
  /** Starts the server's reports of revocations, and returns the function that stops them. */
  readonly watch: () => () => void;
  readonly statuses: Observable<ClientStatus>;
  /** Plain data that changes when a batch may have added to the history, or hidden a part of it. */
  readonly version: () => unknown;
  /** A value that changes when existing history may have changed, as after an erasure or new access rights. */
  readonly epoch: () => unknown;
  readonly read: (signal: AbortSignal) => Promise<HistoryResponse>;
  readonly onError: (error: unknown) => void;
}

/** The history of a row. It is read again whenever the stream shows that it may have changed. */
export function liveHistory(parts: HistoryParts): Observable<SyncedHistory<unknown>> {
  return new GuardedObservable(parts.onError, (sink) => {
    let last: HistoryResponse | undefined;
    /** Undefined while the client is not online. */
    let seen: { readonly epoch: unknown; readonly version: unknown } | undefined;
    /** The positions of the last history response in this epoch, and of the last change seen on the sync stream. */
    let answered: Position | undefined;
    let needed: Position | undefined;
    const loop = new RetryLoop(async ({ signal }) => {
      if (answered !== undefined && hasReached(answered, needed!)) return false;
      try {
        const answer = await parts.read(signal);
        signal.throwIfAborted();
        answered = answer.position;
        const isNew = !equalPlain([answer.changes, answer.hasMore], [last?.changes, last?.hasMore]);
        freezePlain((last = answer).changes, true);
        if (isNew) sink.next({ value: answer.changes.slice(), isLoading: false, hasMore: answer.hasMore });
      } catch (error) {
        if (!isFinal(error)) throw error;
        sink.error(error);
      }
      return false;
    });
    const showLoading = (): void => sink.next({ value: [], isLoading: true, hasMore: false });
    showLoading();
    const subscription = parts.statuses.subscribe(({ connection, position, noStore }) => {
      if (noStore !== undefined && last !== undefined) {
        last = undefined;
        showLoading();
      }
      const before = seen;
      seen = connection === 'online' ? { epoch: parts.epoch(), version: parts.version() } : undefined;
      if (equalPlain(seen, before)) return;
      needed = position;
      if (equalPlain(seen?.epoch, before?.epoch)) return loop.wake();
      answered = undefined;
      if (seen === undefined) loop.stop();
      else loop.restart();
    });
    subscription.add(() => loop.stop());
    subscription.add(parts.watch());
    subscription.add(
      parts.row.subscribe({ error: (error: unknown) => sink.error(error), complete: () => sink.complete() }),
    );
    return subscription;
  });
}

/** False if the same request may pass later, for example after a login. */
function isFinal(error: unknown): boolean {
  if (!(error instanceof ServerError) || (needOf(error.problem) ?? noStoreOf(error.problem)) !== undefined)
    return false;
  return error.problem.status < 500 && error.problem.status !== 429;
}
