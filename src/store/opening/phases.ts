// The steps that several kinds of store share when they open. ../README.md lists the phases that they belong to.

import { StoredMetadata } from '../../snapshots/encoding/stored-metadata.js';
import { forEachInSlices } from '../../corrections/erasure/storage/history.js';
import { checkFinalRows, checkPastValues, checkRows } from '../../releases/schema-changes/check-rows.js';
import { dropSnapshotsAfterHead } from '../../snapshots/newest-snapshot.js';
import { LateWrites } from '../../releases/data-upgrades/late-writes.js';
import { pendingUpgrades } from '../../releases/data-upgrades/pending-upgrades.js';
import type { ByteLog, LogPlan, ReadableLog } from '../../log/byte-log.js';
import { platform } from '../../platform/platform.js';
import { CommitQueue, type CommitQueueParts } from '../../txn/commit/commit-queue.js';
import { recordRetention } from '../archive/recorded-retention.js';
import type { CommitterParts, FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { checkNewRelease } from '../planning/check-release.js';
import type { Recovery } from '../recovery/recover-store.js';
import { checkEditedSteps } from './edited-steps.js';
import { initializeLog } from './initialize-log.js';
import { checkToolDefinitions } from './tool-definitions.js';

/** Closes a resource if the phases fail. The caller gets their error, even if closing fails, too. */
export async function closeOnError<A>(resource: { close(): Promise<void> }, phases: () => Promise<A>): Promise<A> {
  try {
    return await phases();
  } catch (error) {
    await resource.close().catch(() => undefined);
    throw error;
  }
}

/** Prepares a log for a store that writes to it. */
export async function prepareLog(settings: FullSettings, log: ByteLog, plan: LogPlan): Promise<void> {
  recordRetention(settings.retain, log, plan);
  if (log.warning !== undefined) settings.onError(log.warning);
  if (settings.snapshot !== undefined) await initializeLog(settings.snapshot, settings, log);
}

/** Like `prepareLog`, but also deletes snapshots after the head, which in a shared log could be another process's. */
export async function prepareExclusiveLog(settings: FullSettings, log: ByteLog, plan: LogPlan): Promise<void> {
  await prepareLog(settings, log, plan);
  await dropSnapshotsAfterHead(log);
}

export type QueueOptions = Omit<CommitQueueParts, keyof CommitterParts | 'randomId'>;

/** The options of `recoverStore` for a store whose batches are pending until the log has them. */
export function commitToQueue({ idWindow }: FullSettings, options: QueueOptions) {
  return {
    createCommitter: (parts: CommitterParts) => new CommitQueue({ ...parts, ...options, randomId: platform.lineage }),
    createPending: (durable: StoredMetadata) => new StoredMetadata(idWindow, false, durable),
  };
}

/** Refuses definitions that would lose data of an exclusive log, and warns of likely mistakes in a new release. */
export async function checkDefinitions(parts: FullParts, log: ReadableLog): Promise<void> {
  await checkToolDefinitions(parts, log);
  parts.streamState.checkOption();
  await checkNewRelease(parts, log);
}

/**
 * Refuses a log whose data do not fit the program. Call it before anything is written.
 *
 * @param hasCheckedCodecs true if a standby has checked each value since it has loaded the state
 */
export async function checkData(recovery: Recovery, log: ReadableLog, hasCheckedCodecs = false): Promise<void> {
  const { parts, schemas, snapshotHead } = recovery;
  await new LateWrites(parts).checkLog(log, schemas.list(snapshotHead));
  if (hasCheckedCodecs) await forEachInSlices(checkFinalRows(parts.engine, parts.settings, parts.log.lastAt));
  else await forEachInSlices(checkRows(parts, pendingUpgrades(parts).length > 0));
  await checkPastValues(parts, log, hasCheckedCodecs);
  await checkEditedSteps(parts.settings, log);
}
