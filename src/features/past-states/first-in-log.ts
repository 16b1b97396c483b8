import type { AnyBatch } from '../../log/batch.js';
import { lineageChangedError } from '../../log/position.js';
import { platform } from '../../platform/platform.js';
import { SLICE_MS, TimeSlice } from '../../platform/time-slices.js';
import type { PinnedState } from '../../projections/views/view.js';
import { applyBatch } from '../../projections/tables/apply-batch.js';
import { trackDuplicates } from '../../projections/tables/duplicate-keys.js';
import { definitionsOf } from '../../projections/tables/engine-definitions.js';
import { Engine } from '../../projections/tables/engine.js';
import type { StoreWriter } from '../../store/store-writer.js';
import { ConditionSearch, firstWhere, type AnyFirstState, type Condition } from './first-where.js';
import type { PastStateParts } from './past-states-feature.js';
import { SlicedRead } from './sliced-read.js';

/**
 * As `firstWhere`, but starts from the empty state before the first batch if the log outside the process still has all
 * batches, even if the store no longer keeps them in memory.
 */
export async function firstInLog(
  parts: PastStateParts,
  writer: Pick<StoreWriter, 'readOlder'>,
  condition: Condition,
): Promise<AnyFirstState | undefined> {
  const from = (start?: number) =>
    new SlicedRead(parts, undefined).run((pacer) => firstWhere(parts, condition, start, pacer));
  const search = new ConditionSearch(parts, condition);
  const { log, retention } = parts;
  const { epoch, lineage } = log;
  const last = retention.oldestState;
  const older = last === 0 || parts.retained.archive !== undefined ? undefined : writer.readOlder(last);
  if (older === undefined) return await from();
  // The search continues with the batches in memory, so they must stay until then.
  const release = retention.pinBatches('firstWhere()', () => last + 1);
  try {
    const found = await searchBatches(parts, search, older);
    if (log.epoch === epoch) return found ?? (await from(last));
  } catch (error) {
    // A restore removes the entries that are being read.
    if (log.epoch === epoch) throw error;
  } finally {
    release();
  }
  throw lineageChangedError(log, lineage);
}

/** Searches the states from the empty one on, by applying batches to tables beside those of the store. */
async function searchBatches(
  { engine }: PastStateParts,
  search: ConditionSearch,
  batches: AsyncIterable<AnyBatch>,
): Promise<AnyFirstState | undefined> {
  const replay = new Engine(definitionsOf(engine), engine.filterRows);
  // An index may have become unique after these batches.
  trackDuplicates(replay);
  const stateAt = (offset: number): PinnedState => {
    return { version: replay.version, offset, tables: replay.tables, release: () => {} };
  };
  if (search.holdsIn(stateAt(0))) return { offset: 0, batch: undefined };
  const slice = new TimeSlice(SLICE_MS, platform);
  for await (const batch of batches) {
    const { offset } = batch;
    applyBatch(replay, batch);
    replay.trim(replay.version, Infinity);
    if (search.dependsOn(batch) && search.holdsIn(stateAt(offset))) return { offset, batch };
    if (slice.isOver()) await slice.pause();
  }
  return undefined;
}
