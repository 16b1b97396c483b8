// A node with an empty folder must not rerun old commands, because their handlers may have changed.
// See docs/design/clusters.md#new-nodes.
//
// - It stores nothing before the copy is committed, so a crash leaves it empty, and its next start copies again.
// - It copies only a state that continues what the consensus library has delivered. The entries up to that state then
//   count as repeated, as after any restart.

import type { NodeMachines } from '../state/node-machines.js';
import { finishInstall, replaceByCopy, type InstallParts } from './install-snapshot.js';
import { LeaderHistory } from './leader-history.js';
import type { HistoryEnd } from './serve-history.js';
import { stageFreshState, tryToCopy, WAITING_FOR, type Copy } from './stage-copy.js';

export function hasEmptyFolder({ current: { folder, fsm, retired } }: NodeMachines): boolean {
  return folder !== undefined && !retired.aborted && fsm.store.head === 0;
}

/**
 * Gives an empty folder a fresh snapshot of the leader, and the history before it. Returns false if the leader has
 * nothing newer, or cannot supply it.
 *
 * @param delivered the state that the first snapshot or activation would give this node
 */
export async function copyResults(parts: InstallParts, delivered: HistoryEnd): Promise<boolean> {
  const { machines, state, queue } = parts;
  if (!hasEmptyFolder(machines) || state.isRestoring || state.halted !== undefined) return false;
  const copy = await queue.waitFor(WAITING_FOR, () => tryToCopy(state, () => stageResults(parts, delivered)));
  const { history } = copy;
  if (history === undefined) return false;
  await replaceByCopy(parts, copy, () => machines.adopt(history));
  finishInstall(parts, copy, { floor: 1, head: 0 });
  return true;
}

async function stageResults(parts: InstallParts, delivered: HistoryEnd): Promise<Copy> {
  const { state, connection } = parts;
  await state.until(() => connection() !== undefined, undefined);
  const head = await new LeaderHistory(parts, delivered).findHead();
  return head === undefined || head <= delivered.offset ? {} : await stageFreshState(parts, delivered, head);
}
