import { MemoirError, type Abort, type LogPlan } from '../../../core/facade.js';
import { summarizeSnapshot } from '../../../store/facade.js';
import { snapshotOfFolder } from '../../folder/machine-folder.js';
import { readAll } from '../../replicated-fsm.js';
import { restoredLineage } from '../history/restored-lineage.js';
import type { Host } from '../host.js';
import { restoreUnknown, type Leader } from '../leader/leader.js';
import { bytesOf } from '../state/node-machines.js';

type Backup = Uint8Array | AsyncIterable<Uint8Array> | LogPlan;

/**
 * Implements `node.restore`. The snapshot has its new lineage before the consensus library gets it, so every node that
 * installs it, now or later, refuses the positions of the history that is lost.
 */
export async function restoreBackup(host: Host, backup: Backup, deadline: Abort): Promise<void> {
  const { machines, releases, runtime, state } = host;
  await state.until(() => state.leader !== undefined, deadline);
  leaderOf(host);
  const bytes = await snapshotOf(host, backup);
  const { release: active, offset } = summarizeSnapshot(bytes, releases.codecs);
  const release = releases.find(active, 'the backup');
  if (active.number > 0) checkMembers(host, active.number);
  const lineage = restoredLineage(runtime.randomId(), offset);
  const { fsm } = await machines.load({ release, isActive: active.number > 0 }, bytes, lineage);
  const { appliedIndex } = fsm;
  const snapshot = await bytesOf(fsm).finally(() => fsm.close());
  const replaced = machines.current.fsm.setup.hosted.release;
  await leaderOf(host).restore(snapshot.bytes, appliedIndex);
  // A new cluster gets no warning: `since` is 0 there, and the restore is not an attempt to roll back.
  if (replaced.since > 0 && active.number < replaced.number && host.settings.leader.activation === 'automatic')
    state.report(activatesAgain(active.number, replaced.number));
  await host.reads.catchUp(deadline).catch((error: unknown) => Promise.reject(restoreUnknown(error)));
}

function activatesAgain(restored: number, newest: number): MemoirError {
  const message =
    `the backup has release ${restored}, and the leader activates release ${newest} again. To go back, deploy this ` +
    `program with activation: 'manual', restore the backup again, and then deploy the previous program`;
  return new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', isWarning: true });
}

function leaderOf({ leader, state }: Host): Leader {
  if (leader !== undefined) return leader;
  const message = `restore works only on the leader, which is ${state.leader ?? 'not elected yet'}`;
  throw new MemoirError('LogRefused', message, { reason: 'NoLeader' });
}

/** Refuses a backup whose release a member lacks, because that member would halt. */
function checkMembers({ state }: Host, release: number): void {
  const lacking = state.members.filter(({ releases }) => releases?.includes(release) === false).map(({ id }) => id);
  if (lacking.length === 0) return;
  const message = `the backup has release ${release}, which the program on ${lacking.join(', ')} lacks`;
  throw new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers' });
}

async function snapshotOf({ releases, hosting }: Host, backup: Backup): Promise<Uint8Array> {
  if (backup instanceof Uint8Array) return backup;
  if (typeof (backup as Partial<LogPlan> | undefined)?.open !== 'function')
    return readAll(backup as AsyncIterable<Uint8Array>);
  // Each release is tried, because a folder's release is only known after loading, and the wrong one drops data.
  let failure: unknown;
  for (const release of releases.all.toReversed()) {
    try {
      const bytes = await snapshotOfFolder(release.options, hosting(true), backup as LogPlan);
      if (releases.find(summarizeSnapshot(bytes, releases.codecs).release, 'the backup') === release) return bytes;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
