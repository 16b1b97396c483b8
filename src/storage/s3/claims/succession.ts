// Decides whether a folder may take over a backup from another folder, and which lineage its log then gets.
import { MemoirError, show } from '../../../platform/errors.js';
import { originOf, positionsFor } from '../../file/backup/copy-contents.js';
import { filePositionStore } from '../../file/files/file-position-store.js';
import type { Host } from '../../file/host/host.js';
import type { RecoveredLog } from '../../file/recovery/crash-recovery.js';
import { readShutdownMarker, writeShutdownMarker } from '../../file/recovery/shutdown-marker.js';
import { isSameLog, lineageAfterCrash } from '../../../log/lineage.js';
import { chainsOf, emptyState, hasBatches, type BackupState } from '../backup-state.js';
import type { BackupSettings } from '../backup-writer.js';
import { continuityOf } from '../continuity.js';
import type { Commit } from '../head.js';
import { readRestoreRecord } from '../restore-record.js';
import { SourceFolder } from '../source-folder.js';

type Settings = Pick<BackupSettings, 'host' | 'dir' | 'store' | 'environment'>;

/** @throws `LineageChanged` if the backup belongs to another environment */
export function checkEnvironment({ store, environment }: Settings, head: Commit | undefined): void {
  const owner = head?.state.current.environment;
  if (owner === undefined || owner === environment) return;
  const own = environment === undefined ? 'has none' : `is in ${show(environment)}`;
  const message = `${store.url} belongs to the environment ${show(owner)}, and this store ${own}: use another prefix`;
  throw new MemoirError('LineageChanged', message);
}

export function isHandover({ environment }: Settings, { claim, state }: Commit): boolean {
  return claim?.end === 'clean' && state.current.environment === environment;
}

/**
 * Returns the backup state to write when a folder takes the claim. A restored folder starts a new generation even if it
 * never writes. Otherwise a clean close would hand over the lineage from before the restore.
 *
 * @throws (rejects) `LineageChanged` if the folder does not continue the backup
 */
export async function stateAfter(settings: Settings, head: Commit | undefined): Promise<BackupState> {
  const { host, dir, store, environment } = settings;
  const state = head?.state ?? emptyState(host.token());
  if (!hasBatches(state)) return state;
  const folder = new SourceFolder(host, dir);
  try {
    const source = await folder.look();
    if (source === undefined) throw new MemoirError('LogRefused', `${dir} was removed`);
    const restored = await readRestoreRecord(host.disk, dir);
    const { refusal, isRestored } = await continuityOf({ source, restored, environment, isClaiming: true }, state);
    if (refusal !== undefined) {
      const { lineage, head: own } = originOf(source);
      const saved = isSameLog(lineage, state.current.lineage) ? own : (endOfGeneration(head, lineage) ?? -1);
      const remedy = "Move the folder's files aside and start again, which restores the backup";
      const message =
        own <= saved && own < state.current.head
          ? `${dir} is behind ${store.url}: it ends with batch ${own}, ` +
            `and the backup with ${state.current.head}. ${remedy}`
          : `${dir} does not continue ${store.url}: ${refusal}. ${remedy}. To roll back all writes that this folder ` +
            'lacks instead, run "memoir backup --new-generation" once';
      throw new MemoirError('LineageChanged', message);
    }
    if (!isRestored) return state;
    const { chain, current } = state;
    return {
      ...state,
      chain: { ...chain, generations: [...chain.generations, current] },
      current: { ...current, number: current.number + 1, lineage: originOf(source).lineage, erasure: 0, environment },
    };
  } finally {
    await folder.close();
  }
}

/** Gives a log the lineage that it would have after a crash. It has lost no batch, so its consumers continue. */
export async function forkLineage(host: Host, dir: string, log: RecoveredLog): Promise<RecoveredLog> {
  const { disk } = host;
  const { offset, digest } = log.last;
  const lineage = lineageAfterCrash(log.lineage, host.token());
  const consumers = filePositionStore(disk, dir);
  const positions = positionsFor(lineage, { lineage: log.lineage, head: offset }, await consumers.load());
  const isReset = (await readShutdownMarker(disk, dir))?.isReset === true;
  await writeShutdownMarker(disk, dir, { offset, digest, lineage, isReset });
  if (positions.length > 0) await consumers.save(positions);
  return { ...log, lineage, hasShutdownMarker: true };
}

/** The last backed-up offset of the log with this lineage, if another log has since taken over the backup. */
export function endOfGeneration(head: Commit | undefined, lineage: string): number | undefined {
  if (head === undefined || isSameLog(head.state.current.lineage, lineage)) return undefined;
  const generations = chainsOf(head.state).flatMap((chain) => chain.generations);
  return generations.findLast((one) => isSameLog(one.lineage, lineage))?.head;
}
