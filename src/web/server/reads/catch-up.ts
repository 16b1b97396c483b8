import { startTimer, type Position } from '../../../core/facade.js';
import { ProblemError } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { ServedStore } from '../resources/store-states.js';
import type { ReadParts } from './read-parts.js';

/** How long a process that lags behind a client may take to catch up, in ms. */
export const CATCH_UP_MS = 2000;

/**
 * Waits for a position, outside the user's turns, and at most for `CATCH_UP_MS`. Returns false if the store is still
 * behind it. A position of another lineage is not waited for.
 */
export async function catchUp(store: ServedStore, context: RequestContext, position: Position): Promise<boolean> {
  const isBehind = (): boolean => position.lineage === store.lineage && position.offset > store.head;
  if (!isBehind()) return true;
  const end = new AbortController();
  const cancelTimer = startTimer(CATCH_UP_MS, () => end.abort());
  const stopListening = context.onAbort(() => end.abort());
  await Promise.allSettled([store.waitFor(position, { signal: end.signal })]);
  cancelTimer();
  stopListening();
  context.check();
  return !isBehind();
}

/** Lets a state machine reach the state that a request names. @throws (rejects) `ProblemError` if it takes too long */
export async function reach(
  { store, canLag }: ReadParts,
  context: RequestContext,
  point: number | Position,
  path: string,
): Promise<void> {
  const position = typeof point === 'number' ? { lineage: store.lineage, offset: point } : point;
  if (!canLag || (await catchUp(store, context, position))) return;
  const detail = `this node is behind: its newest batch is ${store.head}`;
  throw new ProblemError(503, { code: 'OffsetInFuture', detail, path, retryAfter: 1 });
}
