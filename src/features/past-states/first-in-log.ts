import type { AnyBatch } from '../../log/batch.js';
import { lineageChangedError } from '../../log/position.js';
import { platform } from '../../platform/platform.js';
import { runSteps, settled } from '../../platform/async/steps.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { applyBatch } from '../../projections/tables/apply-batch.js';
import { trackDuplicates } from '../../projections/tables/duplicate-keys.js';
import { definitionsOf } from '../../projections/tables/engine-definitions.js';
import { Engine } from '../../projections/tables/engine.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { firstWhere, search, type AnyFirstState, type Condition, type SearchedPast } from './first-where.js';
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
  const { log, retention } = parts;
  const { lineage } = log;
  const stamp = log.stamp();
  const last = retention.oldestState;
  const older = last === 0 || parts.retained.archive !== undefined ? undefined : writer.readOlder(last);
  if (older === undefined) return await from();
  // The search continues with the batches in memory, so they must stay until then.
  const release = retention.pinBatches('firstWhere()', () => last + 1);
  try {
    const found = await runSteps(search(parts, condition, replayed(parts.engine, older, last)));
    if (!stamp.wasRestored) return found ?? (await from(last));
  } catch (error) {
    // A restore removes the entries that are being read.
    if (!stamp.wasRestored) throw error;
  } finally {
    release();
  }
  throw lineageChangedError(log, lineage);
}

/** The states from the empty one to `last`, made by applying batches to tables beside those of the store. */
function replayed(engine: Engine, batches: AsyncIterable<AnyBatch>, last: number): SearchedPast {
  const replay = new Engine(definitionsOf(engine), engine.filterRows);
  // An index may have become unique after these batches.
  trackDuplicates(replay);
  const iterator = batches[Symbol.asyncIterator]();
  const pacer = new TimeSlice(platform);
  return {
    from: 0,
    to: last,
    *batchAt() {
      if (pacer.isDue()) yield pacer.pause();
      const batch = (yield* settled(iterator.next())).value as AnyBatch;
      applyBatch(replay, batch);
      replay.trim(replay.version, Infinity);
      return batch;
    },
    stateAt: (offset) => settled({ version: replay.version, offset, tables: replay.tables, release: () => {} }),
  };
}
