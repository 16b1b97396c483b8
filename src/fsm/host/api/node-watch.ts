// Implements `node.watch` with `since`. See docs/design/clusters.md#watches.
//
// - It answers only from a state that has reached `since`, or that the leader has confirmed.
// - A lineage that the node does not know can be a newer one, so the leader must confirm the state first.
// - It compares results only if the state at `since` is still the one that the caller has read. Otherwise it answers.
// - A replacement of the state, a halt, a verdict or a dispute interrupts the wait. Everything is then checked again.

import { MemoirError, onAbort } from '../../../core/facade.js';
import { erasedBeforeIn } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Watched, WatchOptions } from '../../types.js';
import type { View } from '../../watch.js';
import type { Host } from '../host.js';
import { Deadline } from '../runtime.js';

export const WATCH_FAILED = 'the watch has failed';

export interface NodeQuery<A> {
  /** Returns the query for the current machine. */
  readonly prepare: () => (view: View) => A;
  /** True if the query is refused while another release is active. A starting node must then catch up first. */
  readonly needsRelease: boolean;
}

type WatchCall = WatchOptions & { readonly since: number; readonly timeoutMs: number };

export async function watchOnNode<A>(host: Host, nodeQuery: NodeQuery<A>, options: WatchCall): Promise<Watched<A>> {
  const { state, machines, runtime } = host;
  const { since, timeoutMs, signal } = options;
  const end = runtime.elapsed() + timeoutMs;
  let { lineage } = options;
  let isConfirmed = false;
  let needsStart = nodeQuery.needsRelease && !state.freshness.hasStarted && timeoutMs > 0;
  for (;;) {
    state.checkRunning();
    host.refuseIfStopped(WATCH_FAILED);
    checkNotAborted(signal);
    const { fsm } = machines.current;
    const index = fsm.appliedIndex;
    // An empty node has yet to learn the lineage of its cluster.
    if (index > 0) lineage ??= fsm.store.lineage;
    const rest = { ...options, timeoutMs: Math.max(0, end - runtime.elapsed()) };
    const isForeign = options.lineage !== undefined && !fsm.setup.hasHad(options.lineage);
    if (needsStart || ((index < since || isForeign) && !isConfirmed)) {
      // No index of this node proves that it has caught up with another lineage.
      isConfirmed = await catchUp(host, isForeign ? { ...rest, since: Infinity } : rest, needsStart);
      needsStart = false;
    } else if (state.isReplacing) {
      await state.until(() => true, signal);
      isConfirmed = false;
    } else if (index < since || rest.timeoutMs === 0 || isRewritten(fsm, since, lineage)) {
      return currentResult(fsm, nodeQuery.prepare());
    } else {
      const watched = await watchUntilInterrupted(host, nodeQuery.prepare(), rest);
      if (watched !== undefined) return watched;
      isConfirmed = false;
    }
  }
}

export function checkNotAborted(signal: WatchOptions['signal']): void {
  if (signal?.aborted === true) throw new MemoirError('WaitAborted', 'the blocking query was aborted');
}

function currentResult<A>({ appliedIndex, store }: ReplicatedFsm, query: (view: View) => A): Watched<A> {
  return { index: appliedIndex, lineage: store.lineage, value: store.read(query) };
}

/** True if the result at `since` cannot be computed again: after an activation, an erasure, or in another lineage. */
function isRewritten({ setup: { hosted }, store }: ReplicatedFsm, since: number, lineage = store.lineage): boolean {
  return since < hosted.release.since || since < erasedBeforeIn(hosted.settings) || lineage !== store.lineage;
}

/**
 * Waits until the node has reached `since`, or the leader has confirmed its state. Resolves with true for the latter.
 *
 * @param needsLeader continues to wait for the leader after `since`, until the time is up
 * @throws (rejects) the error of `read`, if the node is still behind `since`
 */
async function catchUp(host: Host, { since, timeoutMs, signal }: WatchCall, needsLeader: boolean): Promise<boolean> {
  const { state, machines, reads, runtime } = host;
  const hasReached = (): boolean => machines.current.fsm.appliedIndex >= since;
  // A call that has no time left gets the default of `read`, or it would fail on a healthy follower.
  using deadline = new Deadline(runtime, { ...(timeoutMs > 0 && { timeoutMs }), ...(signal && { signal }) });
  const stop = (): void => deadline.abort();
  state.until(() => host.isStopped() || (!needsLeader && hasReached()), deadline).then(stop, stop);
  const [outcome] = await Promise.allSettled([reads.catchUp(deadline, WATCH_FAILED)]).finally(stop);
  state.checkRunning();
  host.refuseIfStopped(WATCH_FAILED);
  if (outcome.status === 'rejected' && !hasReached() && signal?.aborted !== true) throw outcome.reason;
  return outcome.status === 'fulfilled';
}

/** Resolves with undefined at an `interruption` of the node. */
async function watchUntilInterrupted<A>(host: Host, query: (view: View) => A, options: WatchCall) {
  const { state, machines, runtime } = host;
  const { interruption } = state;
  const { fsm } = machines.current;
  // The machine's own timer would not follow the time of a simulation.
  using deadline = new Deadline(runtime, options);
  const waiting = new AbortController();
  const stops = [interruption, deadline].map((signal) => onAbort(signal, () => waiting.abort()));
  try {
    const watched = await fsm.watch(query, { ...options, timeoutMs: Infinity, signal: waiting.signal });
    return interruption.aborted ? undefined : watched;
  } catch (error) {
    if (interruption.aborted) return undefined;
    if (!deadline.aborted || options.signal?.aborted === true) throw error;
    state.checkRunning();
    return currentResult(fsm, query);
  } finally {
    for (const stop of stops) stop();
  }
}
