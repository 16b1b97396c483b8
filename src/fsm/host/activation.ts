import { MemoirError } from '../../core/facade.js';
import { releaseSequences } from '../../store/facade.js';
import type { Answer, Entry } from '../types.js';
import type { Activate } from './envelope.js';
import type { LoadedMachine, NodeMachines } from './node-machines.js';
import type { NodeRelease, Releases } from './releases.js';

/** The name of an activation in the `meta` of its batch. */
const COMMAND = 'memoir.activate';

/** The code of an activation that is rejected only because of deliveries. Nothing is converted, and it is repeated. */
export const DELIVERIES_LEFT = 'Conflict';

/** Errors with these codes may occur on one node only. */
const LOCAL_CODES: readonly string[] = ['Defect', 'Damaged', 'StackFull', 'HistoryFull', 'StoreClosed'];

/**
 * Applies the entry that activates a release. If the state cannot be converted, it is rejected, on all nodes alike.
 *
 * @throws (rejects) if this node cannot do what the others do, and must halt
 */
export async function applyActivation(
  { machines, releases }: { readonly machines: NodeMachines; readonly releases: Releases },
  { index, term }: Entry,
  { at, release: number, digests, lineage }: Activate,
): Promise<Answer<unknown>> {
  const release = releases.find({ number, digests }, `entry ${index}`);
  const { head, lineage: own } = machines.current.fsm.store;
  if (head === 0 || own !== lineage)
    await machines.replace(await machines.convert(release, { isActive: false, lineage }), 'drop history');
  const { fsm } = machines.current;
  const meta = { command: COMMAND, index, term };
  let next: LoadedMachine;
  try {
    next = await convert(machines, release);
  } catch (error) {
    if (!(error instanceof MemoirError) || LOCAL_CODES.includes(error.code)) throw error;
    const { code, message } = error;
    const offset = fsm.record({ ...meta, outcome: 'rejected', code }, at, {});
    return { status: 'rejected', index, offset, code, message };
  }
  const sequences = {
    ...releaseSequences(fsm.setup.hosted.release, { number, since: head === 0 ? 0 : index, digests }),
    // A folder gets the batch without their tables, and then the converted state.
    ...next.fsm.setup.hosted.builtSequences(),
  };
  // The old machine gets the batch, too: for its subscribers, and for the folder.
  for (const machine of [fsm, next.fsm]) machine.record({ ...meta, outcome: 'accepted' }, at, sequences);
  await machines.replace(next, 'keep history');
  return { status: 'accepted', index, offset: head + 1, value: undefined };
}

/** @throws (rejects) if the state does not fit the release */
async function convert(machines: NodeMachines, release: NodeRelease): Promise<LoadedMachine> {
  const loss = machines.current.fsm.setup.effects?.lossIn(release.encoder.setup.effects);
  if (loss !== undefined) throw new MemoirError(DELIVERIES_LEFT, loss);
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

export function notActivated(release: number, { message }: { readonly message: string }): MemoirError {
  const advice =
    'The cluster goes on with its active release: correct the rows and call node.activate(), or the release';
  const problem = `release ${release} was not activated, because the state cannot be converted: ${message}`;
  return new MemoirError('SchemaIncompatible', `${problem}. ${advice}`, { reason: 'ReleaseInactive' });
}
