import { NamedConsumers } from '../features/consumers/named-consumers.js';
import { recordRelease } from '../features/encoding/log-history.js';
import { StoredMetadata } from '../features/encoding/stored-metadata.js';
import { nameLog } from '../features/effects/environment.js';
import { AppendedLog } from '../features/erasure/storage/erasure-log.js';
import { ProjectionRebuilder } from '../projections/projection-rebuilder.js';
import { checkReferencesInSlices } from '../features/references/check-stored-references.js';
import { LateWrites } from '../features/upgrades/late-writes.js';
import { runUpgrades } from '../features/upgrades/run-upgrades.js';
import type { ByteLog, LogPlan } from '../log/byte-log.js';
import { platform } from '../platform/platform.js';
import { CommitQueue, type CommitQueueParts } from '../txn/commit/commit-queue.js';
import { retentionOf } from './archive/retention-limit.js';
import type { FullParts } from './full-parts.js';
import type { FullSettings } from './full-settings.js';
import { checkNewRelease } from './planning/check-release.js';
import { recoverStore } from './recovery/recover-store.js';
import { DurableWriter } from './writers/durable-writer.js';
import { SnapshotSchedule } from './writers/snapshot-schedule.js';

export interface PrepareOptions {
  readonly plan: LogPlan;
  readonly pendingBytesMax: number | undefined;
  readonly sync?: boolean;
}

/** A store that could accept transactions, but does nothing in the background yet. */
export interface PreparedStore {
  readonly parts: FullParts;
  readonly queue: CommitQueue;
  readonly writer: DurableWriter;
  readonly consumers: NamedConsumers | undefined;
}

/** Recovers a store from a log that it writes alone, and brings the data up to its release. */
export async function prepareStore(
  settings: FullSettings,
  durableLog: ByteLog,
  { plan, pendingBytesMax, sync = false }: PrepareOptions,
): Promise<PreparedStore> {
  const { idWindow, stateHash } = settings;
  const appendedLog = new AppendedLog(durableLog, sync);
  const appendSync: CommitQueueParts['appendSync'] = (...entry) => appendedLog.appendSync(...entry);
  const consumers = durableLog.positions && (await NamedConsumers.load(durableLog.positions, durableLog));
  const append: ByteLog['append'] = (...group) =>
    consumers?.whenNamesStored()?.then(() => append(...group)) ?? appendedLog.append(...group);
  const queueParts = {
    durableLog: { caps: appendedLog.caps, append },
    pendingBytesMax,
    randomId: platform.lineage,
    ...(sync && { appendSync }),
  };
  let queue: CommitQueue | undefined;
  const metadata = new StoredMetadata(idWindow, stateHash);
  const schedule = new SnapshotSchedule(plan.snapshotEvery ?? (durableLog.history === undefined ? {} : undefined));
  const { parts, archive, schemas } = await recoverStore({
    settings,
    durableLog,
    consumers,
    schedule,
    checksFolds: true,
    retainsAll: () => retentionOf(settings, metadata, { log: durableLog, plan }) === 'all',
    allMetadata: [metadata, new StoredMetadata(idWindow, false, metadata)],
    createCommitter: (init) => (queue = new CommitQueue({ ...init, ...queueParts })),
  });
  parts.streamState.checkOption();
  await checkNewRelease(parts, durableLog);
  const writer = new DurableWriter({ parts, archive, queue: queue!, durableLog, appendedLog, schedule, plan });
  await writer.markLog();
  await runUpgrades({ parts, writer, log: durableLog, schedule });
  settings.releases?.open();
  await new LateWrites(parts).checkLog(durableLog, schemas);
  // Those of a snapshot were checked before it was written to the log.
  if (settings.snapshot === undefined) await checkReferencesInSlices(parts.engine, settings);
  await settings.codecCheck.checkAtOpening(parts);
  await new ProjectionRebuilder(parts, writer).rebuildStale();
  await nameLog(parts, writer);
  await recordRelease(durableLog, parts.written().schema);
  return { parts, queue: queue!, writer, consumers };
}
