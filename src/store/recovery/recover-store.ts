import { currentSchema, type CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { NamedConsumers } from '../../features/consumers/named-consumers.js';
import type { EncodedLog } from '../../features/encoding/encoded-log.js';
import {
  approximateBytes,
  logReadOptions,
  readBeforeSnapshot,
  readStoredBatches,
  type StoredBatch,
} from '../../features/encoding/stored-batches.js';
import type { StoredMetadata } from '../../features/encoding/stored-metadata.js';
import { ProjectionGaps } from '../../projections/build/projection-gaps.js';
import { settleVersions } from '../../projections/build/projection-versions.js';
import { knownChanges } from '../../projections/build/stored-projections.js';
import { checkMissedUpgrades } from '../../features/release-order/release-order-feature.js';
import { reportChangedFolds } from '../../projections/changed-folds.js';
import { loadNewestSnapshot } from '../../features/snapshots/newest-snapshot.js';
import { checkUniqueKeys } from '../../features/snapshots/read-state.js';
import type { LoadedState } from '../../features/snapshots/snapshot-loader.js';
import type { RecoveredSchema } from '../../features/upgrades/late-writes.js';
import type { AnyBatch } from '../../log/batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import type { Feed } from '../../log/memory/feed.js';
import { RetainedLog } from '../../log/retained-log.js';
import { DEFAULT_KEEP } from '../../log/retention-options.js';
import { assert } from '../../platform/assert.js';
import { platform } from '../../platform/platform.js';
import type { Retention } from '../../engine/history/retention.js';
import { applyBatch, loadBatch, withReplacedRows } from '../../engine/tables/apply-batch.js';
import { trackDuplicates } from '../../engine/tables/duplicate-keys.js';
import { Engine } from '../../engine/tables/engine.js';
import type { Committer } from '../../txn/commit/committer.js';
import { LogArchive, type ArchivedLog } from '../archive/log-archive.js';
import { addOlderGaps } from '../archive/older-gaps.js';
import { createFullParts, createLog, type FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import type { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { recentBatches } from './recent-batches.js';
import { StoredSchemas } from './stored-schemas.js';
import { decodeOrSkip } from './unreadable-past.js';
import { checkChangedTables } from '../../features/schema-changes/empty-tables.js';
import { loadHistory } from '../../features/encoding/log-history.js';

/** Retention is applied after this many recovered batches, or bytes of them. */
const BATCHES_PER_TRIM = 1024;
const BYTES_PER_TRIM = 2 ** 18;

export interface DurableCommitterInit {
  readonly log: EncodedLog;
  readonly retained: RetainedLog;
  readonly metadata: StoredMetadata;
  readonly feed: Feed;
  readonly retention: Retention;
  readonly written: (next?: AnyBatch) => BatchFormat;
}

export interface RecoverOptions {
  readonly settings: FullSettings;
  readonly durableLog: ArchivedLog;
  /** Metadata of the batches that readers can see and, if the store writes, metadata that includes pending batches. */
  readonly allMetadata: readonly [StoredMetadata, StoredMetadata?];
  readonly createCommitter: (init: DurableCommitterInit) => Committer;
  /** Followers that need batches which retention would drop. */
  readonly consumers?: NamedConsumers | undefined;
  /** Counts the batches after the newest snapshot. */
  readonly schedule?: SnapshotSchedule;
  /** True if the log deletes nothing, so that no batches have to be loaded for consumers. */
  readonly retainsAll?: () => boolean;
  /** True to have all that `keep` allows in memory, although the log can be read: its writer may delete more. */
  readonly holdsWindow?: boolean;
  /** False to read only what the present state needs. */
  readonly hasHistory?: boolean;
  /** True if `settings.releases` has been started. */
  readonly isHistoryLoaded?: boolean;
  /** True to warn of folds that were changed without their version. */
  readonly checksFolds?: boolean;
  /** True for a reader of only the system tables, which fits the log of any program. */
  readonly fitsAnyLog?: boolean;
}

/** A store in the state of a log, and its way to the batches that are not in memory. */
export interface RecoveredStore {
  readonly parts: FullParts;
  readonly archive: LogArchive;
}

export interface Recovery extends RecoveredStore {
  readonly schemas: readonly RecoveredSchema[];
}

/** True if old batches can be read synchronously when somebody asks for them, so that they need not be loaded. */
function readsOnDemand({ settings, durableLog }: RecoverOptions): boolean {
  return settings.retain !== 'window' && durableLog.canIndex === true;
}

/** As in `Retention`. */
function isLogComplete(options: RecoverOptions): boolean {
  return readsOnDemand(options) && options.retainsAll?.() === true;
}

/** The offset of the oldest batch to load into memory. */
function firstLoaded(options: RecoverOptions, snapshot: LoadedState | undefined): number {
  const { settings, durableLog, consumers, hasHistory = true, holdsWindow = false } = options;
  const { keep, retain } = settings;
  const { floor, head } = durableLog;
  // A limit of age or size alone does not tell where to begin, and the log may be much longer than it allows.
  const unknown = retain === 'window' || holdsWindow ? Infinity : DEFAULT_KEEP.batches;
  const batches = keep === 'all' ? Infinity : (keep.batches ?? unknown);
  let first = hasHistory ? head + 1 - batches : head + 1;
  if (snapshot !== undefined && readsOnDemand(options) && !holdsWindow) {
    // If a wrong clock has dated the newest batch ahead, loading it corrects its time.
    first = Math.max(first, snapshot.head + (snapshot.at > platform.clock() ? 0 : 1));
  }
  const held = isLogComplete(options) ? undefined : consumers?.oldestHeld;
  return Math.max(floor, Math.min(first, held ?? Infinity));
}

/** True if all batches must be decoded: only then sizes of rows and versions of projections are known. */
function needsDecoded({ keep, projections }: FullSettings): boolean {
  return projections.length > 0 || (keep !== 'all' && keep.bytes !== undefined);
}

/** Recovers a store from the newest snapshot of its log and the batches after it. */
export async function recoverStore(options: RecoverOptions): Promise<Recovery> {
  const { settings, durableLog, allMetadata, createCommitter, schedule } = options;
  const [metadata, pending = metadata] = allMetadata;
  if (options.isHistoryLoaded !== true) await loadHistory(settings.releases, durableLog);
  const today = currentSchema(settings);
  await checkChangedTables(durableLog, today, settings.codec);
  const schemas = new StoredSchemas(today);
  const gaps = new ProjectionGaps(settings.projections);
  const recovery = {
    ...logReadOptions(settings, durableLog, today, metadata),
    onSchema: (written: StoreSchema, from: number): void => {
      schemas.add(written, from);
      if (from > 0) gaps.addSchema(written, today, from);
    },
  };
  const empty = (): Engine => new Engine(settings.definitions, settings.filterRows);
  const isEager = !readsOnDemand(options) && !needsDecoded(settings);
  const known = isEager ? await readBeforeSnapshot(durableLog, firstLoaded(options, undefined)) : [];
  const loaded = await loadNewestSnapshot(recovery, empty);
  const { engine, head: snapshotHead } = loaded ?? { engine: empty(), head: 0 };
  trackDuplicates(engine);
  if (loaded !== undefined) {
    settleVersions(loaded, settings.projections);
    metadata.reset(loaded);
  }
  const { head } = durableLog;
  const firstKept = firstLoaded(options, loaded);
  const firstRead = Math.min(firstKept, snapshotHead + 1);
  if (readsOnDemand(options)) await addOlderGaps({ gaps, settings, engine }, durableLog, firstRead);
  const onEntry = schedule?.startAfter(snapshotHead, loaded?.snapshotBytes ?? 0);
  const reading = { ...recovery, currentRow: engine.currentRow, ...(onEntry && { onEntry }) };
  const batches = readStoredBatches(reading, firstRead, known);
  // Batches that retention does not keep need no history.
  const state = { engine, metadata, gaps };
  const lastAt = firstKept <= snapshotHead + 1 ? undefined : await loadBatches(firstKept - 1, batches, state, head);
  const atStart = firstKept === snapshotHead + 1 ? loaded?.at : lastAt;
  const log = createLog(durableLog.lineage, { head: firstKept - 1, lastAt: atStart ?? -Infinity });
  const retained = new RetainedLog(log);
  const parts = createFullParts({
    settings,
    ...state,
    log,
    retained,
    pending,
    createCommitter: (feed, retention, written) =>
      createCommitter({ log, retained, metadata, feed, retention, written }),
  });
  const archive = attachLog(parts, options);
  await replay(parts, batches, snapshotHead, head);
  if (options.fitsAnyLog !== true) schemas.checkOwner(settings.upgrades);
  if (head > 0) checkMissedUpgrades(settings, metadata.sequences);
  markChangedProjections(parts, schemas.newest(head > snapshotHead), today);
  if (pending !== metadata) pending.reset({ head: log.head, ...metadata.capture() });
  checkUniqueKeys(engine);
  parts.retention.startAt(Math.max(snapshotHead, firstKept - 1));
  parts.retention.trim();
  parts.feed.reset();
  if (options.checksFolds === true) await reportChangedFolds(parts, recentBatches(parts, archive, schemas));
  return { parts, archive, schemas: schemas.list(snapshotHead) };
}

/** Lets a store read old batches from its log, and lets the named consumers of that log hold history. */
function attachLog(parts: FullParts, options: RecoverOptions): LogArchive {
  const archive = new LogArchive(parts, options.durableLog);
  parts.retention.isLogComplete = isLogComplete(options);
  parts.retention.isLogReadable = readsOnDemand(options) && options.holdsWindow !== true;
  options.consumers?.attach(parts);
  return archive;
}

/** Marks the projections of which the schema of the newest state shows that they are out of date. */
function markChangedProjections(parts: FullParts, written: StoreSchema | undefined, today: CurrentSchema): void {
  const { settings, metadata, gaps, log } = parts;
  // Before the first batch, there is nothing to rebuild.
  if (written === undefined || log.head === 0) return;
  gaps.addMigrations({ written, today }, log.head);
  gaps.addRebuilds((name) => metadata.sequences.get(name));
  gaps.addConversions(metadata.sequences);
  for (const [sequence, value] of knownChanges(settings.projections, metadata.sequences, { written, today }))
    metadata.setSequence(sequence, value);
}

/** Adds batches to the log in memory, and applies those that a snapshot does not have. */
async function replay(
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
    // The newest batch is read most often.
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
    retention.recordBatch(engine.version, approximateBytes(batch), batch.meta);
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
