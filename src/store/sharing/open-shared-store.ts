import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { LeasedConsumers } from '../../features/consumers/leases/leased-consumers.js';
import { StoredMetadata } from '../../features/encoding/stored-metadata.js';
import { nameLog } from '../../features/effects/environment.js';
import { isOfSubscription } from '../../features/subscriptions/checkpoint.js';
import type { BlockLog } from '../../log/blocks/block-log.js';
import { ANY_PROCESS, LogMoved } from '../../log/blocks/block.js';
import type { SharedLogPlan, Writers } from '../../log/blocks/shared-log.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { ignoreRejection } from '../../platform/async/promises.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { revertBatch } from '../../engine/tables/apply-batch.js';
import { prepareForWrites } from '../../core/store-parts.js';
import { CommitQueue, type CommitQueueParts } from '../../txn/commit/commit-queue.js';
import type { LogSharing } from '../../txn/commit/log-sharing.js';
import { AppendedLog } from '../../features/erasure/storage/erasure-log.js';
import { recordRetention } from '../archive/recorded-retention.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { checkNewRelease } from '../planning/check-release.js';
import { followStore } from '../projected/follow-store.js';
import { checkReferencesInSlices } from '../../features/references/check-stored-references.js';
import { initializeLog } from '../recovery/initialize-log.js';
import { recoverStore, type Recovery } from '../recovery/recover-store.js';
import type { SharedStore } from '../types/shared-store.js';
import { DurableWriter } from '../writers/durable-writer.js';
import { SnapshotSchedule, type GrowthLimits } from '../writers/snapshot-schedule.js';
import { LateWrites } from '../../features/upgrades/late-writes.js';
import { pendingUpgrades } from '../../features/upgrades/pending-upgrades.js';
import { AppendTurns } from './append-turns.js';
import { isOutdatedRead } from './block-receiver.js';
import { startSharedEffects } from '../../features/effects/start-effects.js';
import { keepProjections } from './projection-keeper.js';
import { SharedLogStore, type SharedStoreParts } from './shared-log-store.js';
import { SharedWriter } from './shared-writer.js';
import { WriterElection } from './writer-election.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { batchFormatFor } from '../../features/encoding/encoding-feature.js';
import { openFork } from '../forks/open-fork.js';
import { catchUpBeforeReads } from '../../features/past-states/past-states-feature.js';

/** Attempts to read a log from which the writer removes entries meanwhile. */
const ATTEMPTS = 10;

/**
 * A process that opens the log reads 1000 blocks in less than a second. A block without batches takes 300 bytes in
 * JetStream, and 500 in etcd with its key and index. None is saved at closing: other processes may go on.
 */
const SNAPSHOT_LIMITS: GrowthLimits = {
  bytesMin: 2 ** 18,
  closingBytesMin: Infinity,
  appendsMin: 1000,
  appendBytes: 500,
};

export async function openSharedStore(
  given: FullSettings,
  plan: SharedLogPlan,
  pendingBytesMax: number | undefined,
): Promise<SharedStore<Tables, Events>> {
  const log = await plan.join(given.onError, true);
  const settings = recordRetention(given, log, plan);
  let keeper: ReturnType<typeof keepProjections>;
  try {
    if (log.warning !== undefined) settings.onError(log.warning);
    if (settings.snapshot !== undefined) await initializeLog(settings.snapshot, settings, log);
    while (log.newest === undefined) await beginLog(log, plan.writers, settings);
    const turns = new AppendTurns(log);
    log.onAppend = () => turns.recordStart();
    const schedule = new SnapshotSchedule(plan.snapshotEvery, SNAPSHOT_LIMITS);
    const appendedLog = new AppendedLog(log, false);
    const whenNamesStored = (): Promise<unknown> | undefined => consumers?.whenNamesStored();
    const sharing = sharingOf({ log, plan, turns, appendedLog, whenNamesStored }, (): FullParts => parts);
    const queueParts = { durableLog: appendedLog, sharing, pendingBytesMax };
    const { parts, archive, queue, schemas } = await recover(settings, log, schedule, queueParts);
    const isOutdated = pendingUpgrades(parts).length > 0;
    if (!isOutdated) settings.releases?.open();
    if (!isOutdated) await checkReferencesInSlices(parts.engine, settings);
    const sync = async (): Promise<void> => shared.sync();
    const { takeoverMs } = plan;
    const consumers = log.positions && new LeasedConsumers({ parts, log, takeoverMs, sync, isOfSubscription });
    await consumers?.load();
    prepareForWrites(parts);
    const writer = new DurableWriter({ parts, archive, queue, durableLog: log, appendedLog, schedule, plan });
    const prepare = async (): Promise<void> => shared.prepare();
    const election = new WriterElection({ log, plan, prepare, onError: settings.onError });
    const shared = new SharedWriter({ parts, queue, writer, log, election, turns, schedule, plan });
    parts.streams.ancestry = log.ancestry;
    archive.whenStable = () => shared.whenStable();
    parts.projectionGuard.activate();
    keeper = keepProjections({ parts, log, writer: shared, election, plan });
    shared.start();
    await election.start();
    if (isOutdated) await waitForUpgrades(shared, election, plan);
    await settings.codecCheck.checkAtOpening(parts);
    await recordOrClose(parts, shared, log);
    await new LateWrites(parts).checkLog(log, schemas);
    parts.projectionGuard.reset();
    catchUpBeforeReads(parts, sync);
    writer.start();
    void consumers?.run();
    const effects = startSharedEffects(parts, shared, { log, plan, election });
    const project: SharedStoreParts['project'] = (...args) => followStore(parts, shared, ...args);
    return new SharedLogStore({ parts, writer: shared, election, consumers, effects, openFork, project });
  } catch (error) {
    keeper?.end();
    // The caller gets the first error.
    await log.close().catch(() => undefined);
    throw error;
  }
}

interface SharingParts {
  readonly log: BlockLog;
  readonly plan: SharedLogPlan;
  readonly turns: AppendTurns;
  readonly appendedLog: AppendedLog;
  readonly whenNamesStored: () => Promise<unknown> | undefined;
}

/** @param recovered returns the parts of the store, which exist before the first append */
function sharingOf(
  { log, plan, turns, appendedLog, whenNamesStored }: SharingParts,
  recovered: () => FullParts,
): LogSharing {
  return {
    async turn() {
      if (log.writer === ANY_PROCESS) await turns.next();
      const storing = whenNamesStored();
      // If the database does not answer, the append tells the callers.
      if (storing !== undefined) await settlesWithin(plan.timeoutMs, storing);
    },
    revert: (batches) => {
      turns.recordConflict();
      appendedLog.revertFrom(batches[0]!.offset);
      revertPending(recovered(), batches);
    },
    readAgain: (cause) => log.markOutdated(new MemoirError('LineageChanged', 'the log may have changed', { cause })),
    isSeparate: (offset) => appendedLog.isErasure(offset),
    lastFailure: () => log.lastFailure,
    timeoutMs: plan.timeoutMs,
  };
}

/**
 * Waits until the data are upgraded. A writer of an older release cannot do that, so this process takes over after some
 * time, and the other one follows it.
 */
async function waitForUpgrades(
  shared: SharedWriter,
  election: WriterElection,
  { takeoverMs }: SharedLogPlan,
): Promise<void> {
  const upgraded = shared.whenUpgraded();
  try {
    while (!(await settlesWithin(takeoverMs, upgraded))) await election.takeOver();
    await upgraded;
  } catch (error) {
    ignoreRejection(upgraded);
    await shared.close().catch(() => undefined);
    throw error;
  }
}

async function recordOrClose(parts: FullParts, shared: SharedWriter, log: BlockLog): Promise<void> {
  try {
    await shared.recordRelease();
    if (log.mayWrite) await nameLog(parts, shared);
  } catch (error) {
    await shared.close().catch(() => undefined);
    throw error;
  }
}

/** Appends the first block, which has the lineage of the log and its first release. */
async function beginLog(log: BlockLog, writers: Writers, settings: FullSettings): Promise<void> {
  const { schema } = batchFormatFor(settings.codec, currentSchema(settings));
  try {
    await log.claim(writers === 'many' ? ANY_PROCESS : log.process, schema);
  } catch (error) {
    // Another process has done it.
    if (!(error instanceof LogMoved)) throw error;
    await log.refresh();
  }
}

async function recover(
  settings: FullSettings,
  log: BlockLog,
  schedule: SnapshotSchedule,
  options: Pick<CommitQueueParts, 'durableLog' | 'sharing' | 'pendingBytesMax'>,
): Promise<Recovery & { readonly queue: CommitQueue }> {
  const { idWindow, stateHash } = settings;
  for (let left = ATTEMPTS; ; left--) {
    let queue: CommitQueue | undefined;
    const metadata = new StoredMetadata(idWindow, stateHash);
    try {
      const recovered = await recoverStore({
        settings,
        durableLog: log,
        schedule,
        checksFolds: true,
        allMetadata: [metadata, new StoredMetadata(idWindow, false, metadata)],
        createCommitter: (init) => (queue = new CommitQueue({ ...init, ...options, randomId: platform.lineage })),
      });
      await checkNewRelease(recovered.parts, log);
      return { ...recovered, queue: queue! };
    } catch (error) {
      if (left === 1 || !isOutdatedRead(error)) throw error;
      await log.refresh();
    }
  }
}

/** Undoes transactions that were not in the log when another process appended to it. */
function revertPending(
  { engine, transactions, allMetadata, projector, gaps, committer }: FullParts,
  batches: Parameters<LogSharing['revert']>[0],
): void {
  transactions.forbidDuring(() => {
    for (const batch of batches.toReversed()) revertBatch(engine, batch);
  });
  allMetadata.at(-1)!.revert(batches, committer.pendingBatches);
  projector?.goBack(committer.head);
  gaps.goBack(committer.head);
}
