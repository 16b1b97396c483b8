import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import {
  approximateBytes,
  logReadOptions,
  readBeforeSnapshot,
  readStoredBatches,
  type StoredBatch,
} from '../../features/encoding/stored-batches.js';
import { StoredMetadata } from '../../features/encoding/stored-metadata.js';
import { ProjectionGaps } from '../../projections/building/projection-gaps.js';
import { settleVersions } from '../../projections/building/projection-versions.js';
import { knownChanges } from '../../projections/building/stored-projections.js';
import { checkMissedUpgrades } from '../../features/release-order/release-order-feature.js';
import type { LoadedTables } from '../../features/snapshots/loaded-tables.js';
import { loadNewestSnapshot } from '../../features/snapshots/newest-snapshot.js';
import { checkUniqueKeys } from '../../features/snapshots/read-state.js';
import type { LoadedState } from '../../features/snapshots/snapshot-loader.js';
import { assert } from '../../platform/assert.js';
import { applyBatch, loadBatch, withReplacedRows } from '../../engine/tables/apply-batch.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { Engine } from '../../engine/tables/engine.js';
import type { Committer } from '../../txn/commit/committer.js';
import { LogArchive, type ArchivedLog } from '../archive/log-archive.js';
import { addOlderGaps } from '../archive/older-gaps.js';
import { createFullParts, createLog, type FullParts, type FullPartsInit } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import type { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { StoredSchemas } from './stored-schemas.js';
import { decodeOrSkip } from './unreadable-past.js';
import { checkChangedTables } from '../../features/schema-changes/empty-tables.js';
import { readsOnDemand, type HistoryWindow } from './history-window.js';

/** Retention is applied after this many recovered batches, or bytes of them. */
const BATCHES_PER_TRIM = 1024;
const BYTES_PER_TRIM = 2 ** 18;

export interface RecoverOptions<C extends Committer> extends Pick<FullPartsInit<C>, 'createCommitter'> {
  readonly history: HistoryWindow;
  /** Creates the metadata that includes pending batches, for a committer that has any. */
  readonly createPending?: (durable: StoredMetadata) => StoredMetadata;
  /** Counts the batches after the newest snapshot. */
  readonly schedule?: SnapshotSchedule;
  /** The rows of the newest snapshot, if they are still in memory. */
  readonly tables?: LoadedTables | undefined;
}

/** A store in the state of a log. Its archive reads the batches that are not in memory. */
export interface RecoveredStore {
  readonly parts: FullParts;
  readonly archive: LogArchive;
}

export interface Recovery<C extends Committer = Committer> extends RecoveredStore {
  readonly committer: C;
  readonly schemas: StoredSchemas;
  /** The offset of the loaded snapshot; 0 without one. */
  readonly snapshotHead: number;
  /** The offset of the oldest state whose row versions are in memory. */
  readonly oldestState: number;
}

/** True if all batches must be decoded, to learn the sizes of rows or the versions of projections. */
function needsDecoded({ keep, projections }: FullSettings): boolean {
  return projections.length > 0 || (keep !== 'all' && keep.bytes !== undefined);
}

/** Replays a log, and checks that this program can use its state. Load the history of the schema first. */
export async function recoverStore<C extends Committer>(
  settings: FullSettings,
  durableLog: ArchivedLog,
  options: RecoverOptions<C>,
): Promise<Recovery<C>> {
  const recovery = await replayLog(settings, durableLog, options);
  const { engine, log, metadata, pending, retention, feed } = recovery.parts;
  recovery.schemas.checkOwner(settings.upgrades);
  if (log.head > 0) checkMissedUpgrades(settings, metadata.sequences);
  markChangedProjections(recovery);
  if (pending !== metadata) pending.reset({ head: log.head, ...metadata.capture() });
  checkUniqueKeys(engine);
  retention.startAt(recovery.oldestState);
  retention.trim();
  feed.reset();
  return recovery;
}

/** Loads the newest snapshot and applies the batches after it. That is enough to read current rows and sequences. */
export async function replayLog<C extends Committer>(
  settings: FullSettings,
  durableLog: ArchivedLog,
  { history, createCommitter, createPending, schedule, tables }: RecoverOptions<C>,
): Promise<Recovery<C>> {
  const metadata = new StoredMetadata(settings.idWindow, settings.stateHash);
  const pending = createPending?.(metadata) ?? metadata;
  const current = currentSchema(settings);
  await checkChangedTables(durableLog, current, settings.codec);
  const schemas = new StoredSchemas(current);
  const gaps = new ProjectionGaps(settings.projections);
  const readOptions = {
    ...logReadOptions(settings, durableLog, current, metadata),
    onSchema: (written: StoreSchema, from: number): void => {
      schemas.add(written, from);
      if (from > 0) gaps.addSchema(written, current, from);
    },
  };
  const emptyEngine = (): Engine => new Engine(settings.definitions, settings.filterRows);
  const firstToKeep = (snapshot?: LoadedState) => Math.max(durableLog.floor, history.firstOffset(snapshot, metadata));
  const prefetches = !readsOnDemand(settings, durableLog) && !needsDecoded(settings);
  const prefetched = prefetches ? await readBeforeSnapshot(durableLog, firstToKeep()) : [];
  const loaded = await loadNewestSnapshot(readOptions, emptyEngine, tables);
  const { engine, head: snapshotHead } = loaded ?? { engine: emptyEngine(), head: 0 };
  trackDuplicates(engine);
  if (loaded !== undefined) {
    settleVersions(loaded, settings.projections);
    metadata.reset(loaded);
  }
  const { head } = durableLog;
  const firstKept = firstToKeep(loaded);
  const firstRead = Math.min(firstKept, snapshotHead + 1);
  if (readsOnDemand(settings, durableLog)) await addOlderGaps({ gaps, settings, engine }, durableLog, firstRead);
  const onEntry = schedule?.startAfter(snapshotHead, loaded?.snapshotBytes ?? 0);
  const reading = { ...readOptions, currentRow: engine.currentRow, ...(onEntry && { onEntry }) };
  const batches = readStoredBatches(reading, firstRead, prefetched);
  // Batches before the window are applied without keeping row versions.
  const state = { engine, metadata, gaps };
  const lastAt = firstKept <= snapshotHead + 1 ? undefined : await loadBatches(firstKept - 1, batches, state, head);
  const atStart = firstKept === snapshotHead + 1 ? loaded?.at : lastAt;
  const log = createLog(durableLog.lineage, { head: firstKept - 1, lastAt: atStart ?? -Infinity });
  const parts = createFullParts({ settings, ...state, log, pending, createCommitter });
  const archive = new LogArchive(parts, durableLog);
  history.attach?.(parts);
  await replayBatches(parts, batches, snapshotHead, head);
  const oldestState = Math.max(snapshotHead, firstKept - 1);
  return { parts, archive, committer: parts.committer, schemas, snapshotHead, oldestState };
}

/** Marks projections as stale if the newest state was written with other definitions of them. */
function markChangedProjections({ parts, schemas, snapshotHead }: Recovery): void {
  const { settings, metadata, gaps, log } = parts;
  const written = schemas.newest(log.head > snapshotHead);
  const { current } = schemas;
  // Before the first batch, there is nothing to rebuild.
  if (written === undefined || log.head === 0) return;
  gaps.addMigrations({ written, current }, log.head);
  gaps.addRebuilds(metadata.sequences);
  gaps.addConversions(metadata.sequences);
  for (const [sequence, value] of knownChanges(settings.projections, metadata.sequences, { written, current }))
    metadata.setSequence(sequence, value);
}

/** Adds batches to the log in memory, and applies those that a snapshot does not have. */
async function replayBatches(
  parts: FullParts,
  batches: AsyncIterable<StoredBatch>,
  snapshotHead: number,
  head: number,
): Promise<void> {
  const { engine, log, metadata, gaps, retention, settings } = parts;
  const needsAll = needsDecoded(settings);
  let untrimmedBytes = 0;
  for await (const stored of batches) {
    untrimmedBytes += stored.body.length;
    if (untrimmedBytes > BYTES_PER_TRIM || stored.offset % BATCHES_PER_TRIM === 1) {
      retention.trim();
      untrimmedBytes = 0;
    }
    // Old batches are decoded on first use, except the newest, which is read most often.
    if (stored.offset <= snapshotHead && stored.offset < head && stored.canStayEncoded && !needsAll) {
      log.appendEncoded(stored);
      retention.recordBatch(engine.version, stored.body.length);
      continue;
    }
    const batch = stored.offset <= snapshotHead ? decodeOrSkip(parts, stored) : stored.decode();
    if (batch === undefined) continue;
    if (batch.offset > snapshotHead) {
      const hashed = metadata.hash && withReplacedRows(engine, batch);
      applyBatch(engine, batch);
      metadata.recover(batch, head, hashed);
    }
    if (metadata.lastPartial === batch.offset) metadata.partial.add(batch.offset);
    gaps.addBatch(batch);
    log.append([batch], { expect: log.head });
    retention.recordBatch(engine.version, approximateBytes(batch), batch);
  }
}

/** Applies the batches up to an offset without history, and returns the commit time of the last one. */
async function loadBatches(
  last: number,
  batches: AsyncGenerator<StoredBatch, void, undefined>,
  { engine, metadata, gaps }: Pick<FullParts, 'engine' | 'metadata' | 'gaps'>,
  head: number,
): Promise<number> {
  try {
    for (;;) {
      const { value: stored } = await batches.next();
      assert(stored !== undefined, 'the log has every entry up to its head');
      const batch = stored.decode();
      const hashed = metadata.hash && withReplacedRows(engine, batch);
      loadBatch(engine, batch);
      metadata.recover(batch, head, hashed);
      gaps.addBatch(batch);
      if (batch.offset < last) continue;
      engine.endTransaction();
      return batch.at;
    }
  } catch (error) {
    // Closes the file that is being read.
    await batches.return();
    throw error;
  }
}
