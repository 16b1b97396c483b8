import { MemoirError } from '../../../core/facade.js';
import type { RunExclusive } from '../../../store/facade.js';
import type { NodeRebuild } from '../status-types.js';
import type { LoadedMachine, NodeMachine } from '../state/node-machines.js';
import type { NodeState } from '../state/node-state.js';

/** Starts the builds of the stale projections, or reports why this leader cannot. */
export function startRebuilds(machine: NodeMachine, runExclusive: RunExclusive, state: NodeState): void {
  const error = missingHistory(machine);
  if (error === undefined) machine.fsm.writeSets!.rebuilds.start(runExclusive);
  else state.report(error);
}

/** The leader's progress, for the status of all members. */
export function rebuildStatuses(machine: NodeMachine): readonly NodeRebuild[] {
  return machine.fsm.writeSets!.rebuilds.stats().map(({ projection, state, progress, lastError }) => {
    const missing = missingHistory(machine)?.message;
    const problem = missing ?? lastError?.message;
    return { projection, state: missing === undefined ? state : 'failed', progress, ...(problem && { problem }) };
  });
}

/**
 * The error of a leader that lacks the batches to build the stale projections; undefined if it has them.
 *
 * @param next the machine with those projections, if its release is not active yet
 */
export function missingHistory(own: NodeMachine, next: LoadedMachine = own): MemoirError | undefined {
  const [projection] = next.fsm.writeSets!.rebuilds.needingHistory;
  const isWhole = own.fsm.writeSets!.rebuilds.hasWholeHistory && own.fsm.setup.hosted.deletedBefore === 0;
  if (projection === undefined || isWhole) return undefined;
  const cause = own.folder === undefined ? 'it has no `log`' : 'its folder lacks the first batches';
  const message =
    `the leader lacks the history to build the projection ${projection}, because ${cause}. Make a node with the ` +
    'whole history the leader. If there is none, deploy a release with `skipBackfill` instead of `rebuild`';
  return new MemoirError('ProjectionStale', message, { reason: 'RebuildFailed', projection });
}
