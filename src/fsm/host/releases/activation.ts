import { MemoirError } from '../../../core/facade.js';
import { releaseSequences } from '../../../store/facade.js';
import type { Answer, Entry } from '../../types.js';
import type { Activate } from '../envelope.js';
import { RULES } from '../rules.js';
import type { LoadedMachine, NodeMachines } from '../state/node-machines.js';
import type { NodeState } from '../state/node-state.js';
import { startSequences } from '../subscriptions/position-rows.js';
import type { NodeRelease, Releases } from './releases.js';

interface ActivationParts {
  readonly machines: NodeMachines;
  readonly releases: Releases;
  readonly state: NodeState;
}

/** The name of an activation in the `meta` of its batch. */
const COMMAND = 'memoir.activate';

/**
 * Applies the entry that activates a release. The leader has found that the state can be converted.
 *
 * @throws (rejects) if this node cannot activate the release; it must then halt
 */
export async function applyActivation(
  { machines, releases, state }: ActivationParts,
  { index, term }: Entry,
  { at, release: number, digests, lineage, positions = {}, rules = 1, checksum }: Activate,
): Promise<Answer<unknown>> {
  if (rules > RULES)
    throw new MemoirError('EntryInvalid', `entry ${index} needs a newer version of memoir`, { offset: index });
  const release = releases.find({ number, digests, checksum }, `entry ${index}`);
  const { head, lineage: own } = machines.current.fsm.store;
  if (head > 0 && !releases.all.includes(release) && machines.current.release !== release)
    throw new MemoirError('EntryInvalid', `entry ${index} needs release ${number} as \`previous\``, { offset: index });
  if (head === 0 || own !== lineage)
    await machines.replace(await machines.convert(release, { isActive: false, lineage }), 'drop history');
  const { fsm, folder } = machines.current;
  const tried = state.activation.trial?.take(machines.current, release);
  const next = tried ?? (machines.canContinueAs(release) ? undefined : await convertState(machines, release));
  // After the batch, a snapshot of the old store would name the new release, but have the tables of the old one.
  if (next !== undefined) await folder?.stopSnapshots();
  const sequences = {
    ...releaseSequences(fsm.setup.hosted.release, { number, since: head === 0 ? 0 : index, digests, checksum }),
    // New projections count as built in this batch. A folder gets their rows afterwards, with the converted state.
    ...(next?.fsm ?? fsm).setup.hosted.builtSequences(),
    ...startSequences(fsm, release.subscriptions, positions),
  };
  // Append the batch to the old machine too, so that its subscribers and the folder receive it.
  for (const machine of [fsm, next?.fsm])
    machine?.record({ command: COMMAND, index, term, outcome: 'accepted' }, at, { sequences });
  if (next === undefined) {
    machines.continueAs(release);
    folder?.saveSnapshot().catch((error: unknown) => state.report(error));
  } else await machines.replace(next, 'keep history');
  return { status: 'accepted', index, offset: head + 1, value: undefined };
}

/** @throws (rejects) if the state does not fit the release */
export async function convertState(machines: NodeMachines, release: NodeRelease): Promise<LoadedMachine> {
  machines.current.fsm.setup.hosted.emptyNewestBatch();
  const next = await machines.convert(release);
  try {
    await next.fsm.setup.hosted.checkReferences();
    return next;
  } catch (error) {
    next.fsm.close();
    throw error;
  }
}
