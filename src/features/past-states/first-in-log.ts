import type { AnyBatch } from '../../log/batch.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import { lineageChangedError } from '../../log/position.js';
import { platform } from '../../platform/platform.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { applyBatch } from '../../engine/tables/apply-batch.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { ConflictCheck } from '../../engine/views/live/conflict-check.js';
import { warnIfMissed } from '../../projections/stale-history.js';
import { checkCondition, firstWhere, type AnyFirstState, type Condition } from './first-where.js';
import { evaluate } from './partial/state-walk.js';
import type { PastStateParts } from './past-states-feature.js';
import { FoldPlan } from './recomputed/fold-plan.js';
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
    const found = await searchReplayed(parts, condition, older);
    if (!stamp.wasRestored) return found ?? (await from(last));
  } catch (error) {
    // A restore removes the entries that are being read.
    if (!stamp.wasRestored) throw error;
  } finally {
    release();
  }
  throw lineageChangedError(log, lineage);
}

/** Searches all states from offset 0 on, by applying the batches to a temporary engine. */
async function searchReplayed(
  parts: PastStateParts,
  condition: Condition,
  batches: AsyncIterable<AnyBatch>,
): Promise<AnyFirstState | undefined> {
  checkCondition(condition);
  const replay = new Engine(definitionsOf(parts.engine), parts.engine.filterRows);
  // Allow duplicate keys, since an index may have become unique after these batches.
  trackDuplicates(replay);
  const plan = new FoldPlan(parts);
  let reads!: ConflictCheck;
  let opened: readonly string[] = [];
  const holdsAt = (offset: number): boolean => {
    const state = { version: replay.version, offset, tables: replay.tables, release() {} };
    const result = evaluate(parts, condition, plan.withoutFolding(state, 'the store has a `keep` but no `retain`'));
    reads = new ConflictCheck(result.reads);
    ({ opened } = result);
    return Boolean(result.value);
  };
  if (holdsAt(0)) return { offset: 0, batch: undefined };
  const pacer = new TimeSlice(platform);
  for await (const batch of batches) {
    applyBatch(replay, batch);
    replay.trim(replay.version, Infinity);
    if (reads.firstConflict(batch) !== undefined && holdsAt(batch.offset))
      return { offset: batch.offset, batch: batchForCaller(batch, parts.settings.development) };
    warnIfMissed(parts, opened, batch);
    if (pacer.isDue()) await pacer.pause();
  }
  return undefined;
}
