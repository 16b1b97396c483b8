import { Subscription } from 'rxjs';

import { checkOptions, equalPlain, MemoirError, onAbort, runSteps, show, type Tables } from '../core/facade.js';
import { TIMEOUT_MS } from '../commands/own-calls.js';
import { queryWork, workOnPast, type ReadableStore } from '../store/facade.js';
import { checkIndex } from './entry-indexes.js';
import type { Watched, WatchOptions } from './types.js';

export type View = ReturnType<ReadableStore<Tables>['now']>;

export interface BlockingQuery<A> {
  readonly query: (view: View) => A;
  /** The offset of the result that the caller has; undefined if it has none, or that cannot be read any more. */
  readonly since: number | undefined;
  /** Adds the current index and lineage to a result. */
  readonly watched: (value: A) => Watched<A>;
}

/** The lineage in the answers of machines that have none in common. */
export const UNNAMED_LINEAGE = 'unnamed';

const NO_RESULT = Symbol('no result');

interface WatchSignals {
  /** Aborted when the time is up, or the lineage has changed. */
  readonly timeout: AbortSignal;
  readonly signal: AbortSignal | undefined;
}

/**
 * Resolves with the result of a query as soon as it differs from the one that the caller has, or when the time is up.
 * It uses a live query, which runs again only when something that it has read changes.
 */
export async function watch<A>(
  store: ReadableStore<Tables>,
  { query, since, watched }: BlockingQuery<A>,
  { timeout, signal }: WatchSignals,
): Promise<Watched<A>> {
  // Two runs on one state can differ, for example by the identity of a URL. So the newest state is read only once.
  const isNewest = since === store.head;
  // A query can fail in the old state, for example on a missing row. Any result then counts as a change.
  const before =
    since === undefined || isNewest ? NO_RESULT : await resultAt(store, since, query).catch(() => NO_RESULT);
  if ((before === NO_RESULT && !isNewest) || timeout.aborted) return watched(store.read(query));
  return new Promise<Watched<A>>((resolve, reject) => {
    let first: { readonly value: A } | undefined;
    const subscription = new Subscription();
    const settle = (act: () => void): void => {
      if (subscription.closed) return;
      subscription.unsubscribe();
      act();
    };
    const fail = (error: unknown): void => settle(() => reject(error));
    const abort = (): void => fail(new MemoirError('WaitAborted', 'the blocking query was aborted'));
    // A live query has no result while it waits for a rebuild. A read then throws the reason.
    const unchanged = (): Watched<A> => watched(first === undefined ? store.read(query) : first.value);
    subscription.add(onAbort(timeout, () => settle(() => resolve(Promise.try(unchanged)))));
    subscription.add(onAbort(signal, abort));
    // `subscribe` emits the first result synchronously and may settle the promise. `add` then unsubscribes immediately.
    const results = store.live(query, { label: 'watch()', stamped: true }).subscribe({
      next: ({ offset, value }) => {
        // A live query emits again only if its result has changed.
        const isUnchanged = first === undefined && (isNewest ? offset === since : equalPlain(before, value));
        if (isUnchanged) first = { value };
        else settle(() => resolve(watched(value)));
      },
      error: fail,
      complete: () => fail(new MemoirError('StoreClosed', 'the state machine was closed during a blocking query')),
    });
    subscription.add(results);
    if (signal?.aborted === true) abort();
  });
}

/** Returns the options with their default. @throws `OptionInvalid`, `OffsetInvalid` */
export function checkWatchOptions(options: WatchOptions): WatchOptions & { readonly timeoutMs: number } {
  checkOptions('watch', options, ['since', 'lineage', 'timeoutMs', 'signal']);
  const { since, lineage, timeoutMs = TIMEOUT_MS } = options;
  if (since !== undefined) checkIndex(since);
  if (lineage !== undefined && typeof lineage !== 'string')
    throw new MemoirError('OptionInvalid', `lineage must be that of an earlier answer, got ${show(lineage)}`);
  if (typeof timeoutMs === 'number' && timeoutMs >= 0) return { ...options, timeoutMs };
  throw new MemoirError('OptionInvalid', `timeoutMs must be 0 or more, got ${timeoutMs}`);
}

/** The result that the caller has got at an offset. A recomputed projection could hide the change by a rebuild. */
async function resultAt<A>(
  store: ReadableStore<Tables>,
  offset: number,
  query: BlockingQuery<A>['query'],
): Promise<unknown> {
  return runSteps(workOnPast(store, offset, queryWork(query), { label: 'watch()', isRecorded: true }));
}
