import { lineageAfterCrash, platform } from '../../../core/facade.js';
import { recoverySequences } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Entry } from '../../types.js';
import { encodeUnbound, type Recover } from '../envelope.js';
import type { NodeMachines } from '../state/node-machines.js';

/**
 * The entry to append to a surviving node's log when that node is recovered as a new cluster.
 *
 * @example
 * ```ts ignore it needs the folder of a node
 * await recoverRaft({ dir, entry: recoveryEntry() });
 * ```
 */
export function recoveryEntry(): Uint8Array {
  return encodeUnbound({ kind: 'recover', random: platform.lineage() });
}

/** Whether a recovery entry must be applied. That includes one whose batch was written, but not its new lineage. */
export function isRecoveryDue({ appliedIndex, store, setup }: ReplicatedFsm, { index }: Entry): boolean {
  if (index === appliedIndex) return setup.hosted.endOf(store.lineage) !== undefined;
  return index > appliedIndex && setup.hosted.release.number > 0;
}

/** Continues the history under a new lineage: readers may have seen later batches, which the survivor lacks. */
export async function applyRecovery(machines: NodeMachines, { index, term }: Entry, { random }: Recover) {
  const { fsm, release } = machines.current;
  const { lineage, head } = fsm.store;
  const sequences = recoverySequences(lineage, head + 1);
  if (index > fsm.appliedIndex)
    fsm.record({ command: 'memoir.recover', index, term, outcome: 'accepted' }, 0, { sequences });
  const next = await machines.convert(release, { lineage: lineageAfterCrash(lineage, random) });
  await machines.replace(next, 'keep history');
}
