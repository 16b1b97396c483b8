// Implements `node.undo`, `node.merge`, `node.waitForRelease` and `node.waitForRebuilds`.
// See docs/design/clusters.md#write-sets.

import { isPlainObject, MemoirError, show, type Abort } from '../../../core/facade.js';
import { RebuildQueues, type RunExclusive } from '../../../store/facade.js';
import type { Host } from '../host.js';
import type { RequestOptions } from '../node-types.js';
import { Deadline, LONG_TIMEOUT_MS } from '../runtime.js';

interface Options extends RequestOptions {
  readonly id?: unknown;
  readonly dryRun?: unknown;
}

/** Runs the store's own `undo` or `merge` on the leader, and replicates the batch. */
export async function correct(host: Host, method: 'undo' | 'merge', target: never, options: Options): Promise<unknown> {
  checkCorrectionOptions(method, options);
  const { timeoutMs = LONG_TIMEOUT_MS, signal, ...rest } = options;
  const { state, machines, runtime } = host;
  using deadline = new Deadline(runtime, { timeoutMs, ...(signal && { signal }) });
  await state.until(() => state.leader !== undefined, deadline);
  if (options.dryRun !== true) host.leading(method);
  // Catch up first: another node may have answered a command that this one has yet to apply.
  await host.reads.catchUp(deadline);
  const { fsm } = machines.current;
  const runExclusive: RunExclusive = (work) =>
    host.leading(method).runExclusive((proposer) => {
      if (machines.current.fsm === fsm) return work(proposer);
      throw new MemoirError('Conflict', `a release or a restore has replaced the state: ${method} again`);
    }, deadline);
  return await fsm.writeSets![method](runExclusive, target, method === 'merge' ? { ...rest, signal: deadline } : rest);
}

function checkCorrectionOptions(method: string, options: unknown): void {
  if (!isPlainObject(options))
    throw new MemoirError('OptionInvalid', `the options of ${method} must be an object, got ${show(options)}`);
  if (options['id'] === undefined) return;
  const advice = method === 'undo' ? 'To repeat an undo safely, pass `expect`' : 'A fork is merged only once anyway';
  const message = `${method} of a node has no option id, because the id of a batch is its index. ${advice}`;
  throw new MemoirError('OptionInvalid', message, { path: 'id' });
}

export async function waitForRelease(host: Host, signal: Abort = host.state.closed): Promise<void> {
  const { state, releases, machines, reads } = host;
  const { number } = releases.newest;
  const isActive = () => state.isFollowing && machines.current.fsm.setup.hosted.release.number === number;
  try {
    const hasRelease = await state.until(isActive, signal);
    // The leader answers a read only after the repairs that it waits for.
    if (hasRelease && machines.current.fsm.writeSets!.rebuilds.mayNeedRepair) await reads.catchUp(signal);
    if (hasRelease) return;
  } catch (error) {
    state.checkRunning();
    if (!signal.aborted) throw error;
  }
  throw new MemoirError('WaitAborted', `the wait for release ${number} was aborted`);
}

/** Holds the calls of `node.run` during a rebuild. A wait continues if another machine replaces the current one. */
export function rebuildQueuesOf({ machines, state }: Host): RebuildQueues {
  const status = () => machines.current.fsm.writeSets!.rebuilds.status;
  return new RebuildQueues({
    get hasStale() {
      return status().hasStale;
    },
    get stale() {
      return status().stale;
    },
    waitFor: (projection, signal) => state.until(() => !status().isAwaited(projection), signal),
  });
}

export async function waitForRebuilds(host: Host, signal: Abort | undefined): Promise<void> {
  const isOver = (): boolean => {
    const { rebuilds } = host.status();
    const failed = rebuilds?.find(({ problem }) => problem !== undefined);
    if (failed === undefined) return rebuilds === undefined;
    const { projection, problem } = failed;
    const message = `rebuilding the projection ${projection} has failed: ${problem}`;
    throw new MemoirError('ProjectionStale', message, { reason: 'RebuildFailed', projection });
  };
  if (await host.state.until(isOver, signal)) return;
  throw new MemoirError('WaitAborted', 'waitForRebuilds was aborted by its signal');
}
