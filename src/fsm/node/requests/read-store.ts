// Implements `node.read` and `node.watch`.

import { MemoirError, type Abort, type Tables } from '../../../core/facade.js';
import { indexSinceIn, upgradePending, type ReadableStore, type ReplicatedStore } from '../../../store/facade.js';
import type { Watched, WatchOptions } from '../../types.js';
import { checkWatchOptions, watch } from '../../watch.js';
import type { NodeState } from '../node-state.js';
import { noLeader } from '../refusals.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import { Deadline } from '../runtime.js';
import type { ConfirmedReads } from './reads.js';

type ReadStoreHost = Pick<
  NodeState,
  'appliedIndex' | 'checkRunning' | 'log' | 'openStore' | 'runtime' | 'store' | 'until'
> & {
  readonly folder: Pick<FolderFollower, 'isCurrent'>;
  readonly reads: Pick<ConfirmedReads, 'catchUp'>;
};

const WATCH_FAILED = 'the watch has failed';

export type View = ReturnType<Readable['now']>;
type Readable = ReadableStore<Tables>;

/** The store, once it has every batch that was committed before the call, and the upgrades of this release. */
export async function readableStore(
  host: ReadStoreHost,
  deadline: Abort,
  what = 'the read has failed',
): Promise<Readable> {
  host.openStore();
  await host.reads.catchUp(deadline, what);
  if (isReadable(host) || (await host.until(() => isReadable(host), deadline))) return host.openStore().store;
  throw noLeader(what, host.folder.isCurrent ? upgradePending() : undefined);
}

function isReadable(host: ReadStoreHost): boolean {
  return host.folder.isCurrent && !host.openStore().needsUpgrade;
}

/**
 * Answers only from a state that has reached `since`, or that the leader has confirmed. It compares results only if the
 * state at `since` is still the one that the caller has read, and otherwise answers immediately.
 */
export async function watchStore<A>(host: ReadStoreHost, query: (view: View) => A, options: WatchOptions) {
  const { since, lineage, timeoutMs, signal } = checkWatchOptions(options);
  const end = host.runtime.elapsed() + timeoutMs;
  const opened = host.openStore();
  const store: Readable = opened.store;
  const isForeign = (): boolean => lineage !== undefined && lineage !== store.lineage;
  const hasReached = (): boolean =>
    since !== undefined && !isForeign() && host.appliedIndex >= since && isReadable(host);
  if (!hasReached()) {
    // A call that has no time left gets the default of `read`, or it would fail on a healthy follower.
    using deadline = new Deadline(host.runtime, { ...(timeoutMs > 0 && { timeoutMs }), ...(signal && { signal }) });
    const confirmed = readableStore(host, deadline, WATCH_FAILED);
    try {
      if ((await Promise.race([confirmed, host.until(hasReached, deadline)])) === false) await confirmed;
    } catch (error) {
      throw signal?.aborted === true ? new MemoirError('WaitAborted', 'the blocking query was aborted') : error;
    } finally {
      deadline.abort();
    }
  }
  host.checkRunning();
  const watched = (value: A): Watched<A> => ({ index: host.appliedIndex, lineage: store.lineage, value });
  const offset = since === undefined ? -1 : since - opened.indexBase;
  const leftMs = end - host.runtime.elapsed();
  if (isForeign() || leftMs <= 0 || offset > store.head || offset < oldestComparable(opened))
    return watched(store.read(query));
  const timeout = new AbortController();
  const { version } = host.log;
  // A swap of the folder may have replaced the state that the caller has read, also if the result stays the same.
  using deadline = new Deadline(host.runtime, { timeoutMs: leftMs });
  const stop = (): void => timeout.abort();
  const isOver = (): boolean => host.store === undefined || (host.log.version !== version && host.folder.isCurrent);
  host.until(isOver, deadline).then(stop, stop);
  try {
    const answer = await watch(store, { query, since: offset, watched }, { timeout: timeout.signal, signal });
    // The batch that has changed the result may not fit this release, which the store's next load shows.
    await host.until(() => !opened.isBehind || host.store === undefined, deadline);
    host.openStore();
    return answer;
  } finally {
    deadline.abort();
  }
}

/** The oldest offset whose state is still the one that a caller has read, and has still the same index. */
function oldestComparable({ store, parts }: ReplicatedStore): number {
  return Math.max(store.retainedFrom - 1, store.lastErasure, indexSinceIn(parts.metadata.sequences));
}
