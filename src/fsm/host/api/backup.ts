import { lineageOfCopy, MemoirError, type Abort, type LogPlan } from '../../../core/facade.js';
import {
  BackupHistory,
  nodeFolderOf,
  storeHeadIn,
  summarizeSnapshot,
  type SnapshotSummary,
} from '../../../store/facade.js';
import { metaOf } from '../../entry-applier.js';
import { snapshotOfFolder } from '../../folder/machine-folder.js';
import { readAll, type ReplicatedFsm } from '../../replicated-fsm.js';
import { divergenceRefusal } from '../divergence/findings.js';
import { confirmRestore } from '../history/confirm-restore.js';
import { recordRestore, UNKNOWN_LINEAGE } from '../history/restore-batch.js';
import { restoredLineage } from '../history/restored-lineage.js';
import type { Host } from '../host.js';
import { restoreUnknown } from '../leader/leader.js';
import type { NodeRelease } from '../releases/releases.js';
import { bytesOf } from '../state/node-machines.js';

type Backup = Uint8Array | AsyncIterable<Uint8Array> | LogPlan;

interface RestoreFlags {
  /** Undefined keeps the history, if the backup is of a kind that has one. */
  readonly keepHistory: boolean | undefined;
  readonly force: boolean;
}

/** The newest state of a backup, and the definitions to load it with. */
interface BackupState extends SnapshotSummary {
  readonly bytes: Uint8Array;
  readonly definitions: NodeRelease;
}

/**
 * Implements `node.restore`. The snapshot has its new lineage before the consensus library gets it, so every node that
 * installs it, now or later, refuses the positions of the history that is lost.
 */
export async function restoreBackup(host: Host, backup: Backup, flags: RestoreFlags, deadline: Abort): Promise<void> {
  const { keepHistory, force } = flags;
  const { machines, state } = host;
  await state.until(() => state.leader !== undefined, deadline);
  host.leading('restore');
  const { bytes, lineage, offset, index, release, history, backupHead } = await prepare(host, backup, keepHistory);
  await history?.verify().catch((error: unknown) => Promise.reject(withWayToRestore(error)));
  if (isFolder(backup)) await warnIfDiverged(host, backup);
  if (!force && state.agreement.dispute !== undefined) checkHasAllCommands(host, backupHead);
  const replaced = machines.current.fsm.setup.hosted.release;
  // Do not overwrite the history of a running restore. The leader refuses the second restore below.
  if (!state.isRestoring) state.backup = history && { lineage, offset, history };
  await host
    .leading('restore')
    .restore(bytes, index)
    .catch((error: unknown) => confirmRestore(host, lineage, error, deadline));
  // A new cluster gets no warning: `since` is 0 there, and the restore is not an attempt to roll back.
  if (replaced.since > 0 && release < replaced.number && host.settings.leader.activation === 'automatic')
    state.report(activatesAgain(release, replaced.number));
  const done = history === undefined ? host.reads.catchUp(deadline) : whenInstalled(host, deadline);
  await done.catch((error: unknown) => Promise.reject(restoreUnknown(error)));
}

/** Makes the snapshot that all nodes install. */
async function prepare(host: Host, backup: Backup, wantsHistory: boolean | undefined) {
  const { machines, runtime } = host;
  const found = await stateOf(host, backup);
  const isStore = isOfStore(found);
  const release = isStore ? found.definitions.number : found.release.number;
  if (release > 0) checkMembers(host, release);
  // A snapshot has no history, and neither has an empty folder.
  const keepHistory = wantsHistory !== false && isFolder(backup) && found.offset > 0;
  if (wantsHistory === true && !isFolder(backup)) throw invalid('keepHistory needs a backup that is a folder');
  if (keepHistory && machines.current.folder === undefined) throw cannotKeep('this node has no `log`');
  if (keepHistory && release === 0) throw cannotKeep('it is from before the first release was activated');
  // `plan` is used only for a single store's backup or to keep the history, where the backup is always a folder.
  const plan = backup as LogPlan;
  const random = runtime.randomId();
  const lineage = keepHistory ? lineageOfCopy(random) : restoredLineage(random, found.offset + (isStore ? 1 : 0));
  const consumers = isStore ? await consumersOf(plan, found, lineage) : undefined;
  const machine = await machines.load({ release: found.definitions, isActive: release > 0 }, found.bytes, lineage);
  using fsm = machine.fsm;
  const [unbuilt] = fsm.writeSets!.rebuilds.needingHistory;
  if (unbuilt !== undefined && !keepHistory && isFolder(backup) && machines.current.folder !== undefined)
    throw invalid(`the projection ${unbuilt} is yet to be built from the backup's history: keep that history`);
  if (isStore) await fsm.setup.hosted.checkReferences();
  if (isStore || keepHistory)
    recordRestore(machine, Math.max(fsm.appliedIndex, machines.current.fsm.appliedIndex) + 1, consumers);
  const last = keepHistory ? fsm.setup.hosted.encodeNewestBatch() : undefined;
  const history = last && new BackupHistory({ plan, folder: nodeFolderOf(plan), lineage: found.lineage, last });
  return { ...(await bytesOf(fsm)), index: fsm.appliedIndex, release, history, backupHead: found.offset };
}

/** The consumers of a store. Those whose position is part of its history get the new lineage. */
async function consumersOf(plan: LogPlan, found: BackupState, lineage: string) {
  const all = await nodeFolderOf(plan).readPositions(found.lineage);
  return all.map((one) => {
    const isValid = one.lineage === found.lineage && one.offset <= found.offset && one.status !== 'invalid';
    return { ...one, lineage: isValid ? lineage : UNKNOWN_LINEAGE };
  });
}

/** Waits for the working members to copy the history. Until then, it could be lost with this node. */
async function whenInstalled(host: Host, deadline: Abort): Promise<void> {
  const { state } = host;
  // Commit an empty entry as a barrier: its index exceeds any that a member can report for the replaced state.
  const { index } = await host.proposeEmpty(deadline);
  const left = () => state.membersBehind(index);
  if (await state.until(() => left().length === 0, deadline)) return;
  throw new MemoirError('WaitAborted', `the history is still being copied to ${left().join(', ')}`);
}

async function warnIfDiverged({ state }: Host, backup: LogPlan): Promise<void> {
  const { divergedAt } = await nodeFolderOf(backup).agreement.readVerdict();
  if (divergedAt === undefined) return;
  const message = `the backup is of a node that had diverged from its cluster at entry ${divergedAt}`;
  state.report(new MemoirError('ImpureFold', message, { reason: 'NodeDiverged', isWarning: true }));
}

/**
 * A restore that ends a dispute must lose no command, but the chosen node, or its folder, may have been behind.
 *
 * @throws `LogRefused` unless `onDivergence` is `continue`, which gives a warning
 */
function checkHasAllCommands({ machines, settings, state }: Host, backupHead: number): void {
  const offset = lastCommandAfter(machines.current.fsm, backupHead);
  if (offset === undefined) return;
  const problem = `the backup ends with batch ${backupHead}, and lacks the commands up to batch ${offset}`;
  if (settings.onDivergence !== 'continue') {
    const advice = 'Use `repair`, which pauses commands, timers and effects, or pass `force` to discard them';
    throw divergenceRefusal('nothing was restored', `${problem}. ${advice}`);
  }
  state.report(new MemoirError('ImpureFold', problem, { reason: 'NodeDiverged', isWarning: true }));
}

/** The offset of the program's last command after a batch. Rejected ones count, since other nodes may accept them. */
function lastCommandAfter({ store, setup }: ReplicatedFsm, after: number): number | undefined {
  for (let offset = store.head; offset > after && offset >= store.retainedFrom; offset--)
    if (metaOf(setup.batchAt(offset))?.command?.startsWith('memoir.') === false) return offset;
  return undefined;
}

const STATE_ONLY = 'To restore only its state, pass keepHistory: false, or --no-keep-history on the command line';

function cannotKeep(cause: string): MemoirError {
  return invalid(`the history of the backup would be lost, because ${cause}. ${STATE_ONLY}`);
}

function withWayToRestore(error: unknown): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'Damaged') return error;
  const { code, name: _, message, cause, ...fields } = error;
  return new MemoirError(code, `the history of the backup is damaged: ${message}. ${STATE_ONLY}`, { ...fields, cause });
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', message, { path: 'keepHistory' });
}

function activatesAgain(restored: number, newest: number): MemoirError {
  const message =
    `the backup has release ${restored}, and the leader activates release ${newest} again. To go back, deploy this ` +
    `program with activation: 'manual', restore the backup again, and then deploy the previous program`;
  return new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', isWarning: true });
}

/** Refuses a backup whose release a member lacks, because that member would halt. */
function checkMembers({ state }: Host, release: number): void {
  const lacking = state.members.filter(({ releases }) => releases?.includes(release) === false).map(({ id }) => id);
  if (lacking.length === 0) return;
  const message = `the backup has release ${release}, which the program on ${lacking.join(', ')} lacks`;
  throw new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers' });
}

function isFolder(backup: Backup): backup is LogPlan {
  return typeof (backup as Partial<LogPlan> | undefined)?.open === 'function';
}

function isOfStore({ release, sequences }: SnapshotSummary): boolean {
  return release.number === 0 && storeHeadIn(sequences) > 0;
}

async function stateOf({ releases, hosting }: Host, backup: Backup): Promise<BackupState> {
  const stateIn = (bytes: Uint8Array): BackupState => {
    const summary = summarizeSnapshot(bytes, releases.codecs);
    const definitions = releases.find(summary.release, 'the backup');
    const superseded = releases.supersededError(summary.release.number, 'the backup');
    if (superseded !== undefined) throw superseded;
    return { ...summary, bytes, definitions };
  };
  if (!isFolder(backup)) return stateIn(backup instanceof Uint8Array ? backup : await readAll(backup));
  // Each release is tried, because a folder's release is only known after loading, and the wrong one drops data.
  let failure: unknown;
  for (const release of releases.all.toReversed()) {
    try {
      const found = stateIn(await snapshotOfFolder(release.options, hosting(true), backup));
      if (isOfStore(found) || found.definitions === release) return { ...found, definitions: release };
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
