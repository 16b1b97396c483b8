import { loadBatch } from '../../engine/tables/apply-batch.js';
import { readBeforeSnapshot, type StoredBatch } from '../../features/encoding/stored-batches.js';
import { checkChangedTables } from '../../features/schema-changes/empty-tables.js';
import type { LoadedTables } from '../../features/snapshots/loaded-tables.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import { assert } from '../../platform/assert.js';
import type { ArchivedLog } from '../archive/log-archive.js';
import { addOlderGaps } from '../archive/older-gaps.js';
import type { FullSettings } from '../full-settings.js';
import type { SnapshotSchedule } from '../writers/snapshot-schedule.js';
import { needsDecoded, readsOnDemand, type HistoryWindow } from './history-window.js';
import { RecoveredState, type SnapshotReading } from './recovered-state.js';

export interface LoadOptions {
  readonly history: HistoryWindow;
  /** Counts the batches after the newest snapshot. */
  readonly schedule?: SnapshotSchedule;
  /** The rows of the newest snapshot, if they are still in memory. */
  readonly tables?: LoadedTables | undefined;
  /** The state at the head of the log, if a standby has it. Nothing is loaded or counted then. */
  readonly state?: RecoveredState | undefined;
  readonly reading?: SnapshotReading;
  /** Called before each entry is decoded. It throws to cancel recovery. */
  readonly beforeEntry?: () => void;
}

/** A state, and the history window that is still to be replayed. The state is at least that before the window. */
export interface LoadedLog {
  readonly state: RecoveredState;
  /** The offset of the first batch of the window. */
  readonly firstKept: number;
  /** The batches from `firstKept` on. */
  readonly window: AsyncIterable<StoredBatch>;
}

/** Loads the newest snapshot, and applies the batches between it and the history window without row versions. */
export async function loadState(settings: FullSettings, log: ArchivedLog, options: LoadOptions): Promise<LoadedLog> {
  const { history, schedule } = options;
  const state = options.state ?? new RecoveredState(settings, log);
  const firstToKeep = (loaded?: RecoveredState) => Math.max(log.floor, history.firstOffset(loaded, state.metadata));
  if (options.state !== undefined) {
    const firstKept = firstToKeep(state);
    state.stopNotingPast();
    return { state, firstKept, window: storedBatches(log, firstKept, state.read) };
  }

  await checkChangedTables(log, state.schemas.current, settings.codec);
  const prefetches = !readsOnDemand(settings, log) && !needsDecoded(settings);
  const prefetched = prefetches ? await readBeforeSnapshot(log, firstToKeep()) : [];
  await state.loadSnapshot(options.tables, options.reading);
  const firstKept = firstToKeep(state.snapshot && state);
  const firstRead = Math.min(firstKept, state.head + 1);
  if (readsOnDemand(settings, log))
    await addOlderGaps({ projectionPast: state.projectionPast, engine: state.engine, settings }, log, firstRead);
  if (state.head > 0 && state.head < firstRead && state.head < log.head)
    state.projectionPast.addSnapshot(state.metadata.sequences, state.head);
  const count = schedule?.startAfter(state.head, state.snapshot?.bytes ?? 0);
  const read = (entry: LogEntry): StoredBatch => {
    options.beforeEntry?.();
    count?.(entry);
    return state.read(entry);
  };
  const batches = storedBatches(log, firstRead, read, prefetched);
  if (firstRead < firstKept) await loadBatches(state, batches, firstKept - 1, log.head);
  return { state, firstKept, window: batches };
}

/** @param known entries that were read before, newest first; they are removed one by one */
async function* storedBatches(
  log: ReadableLog,
  from: number,
  read: (entry: LogEntry) => StoredBatch,
  known: LogEntry[] = [],
): AsyncGenerator<StoredBatch, void, undefined> {
  let next = from;
  // Use `known` only if it starts at `from`: an unexpectedly old snapshot needs earlier entries.
  while (known.at(-1)?.offset === next) {
    yield read(known.pop()!);
    next++;
  }
  if (next <= log.head) for await (const entry of log.read(next)) yield read(entry);
}

/** Applies the batches up to `last`, and leaves the later ones in the generator. */
async function loadBatches(
  state: RecoveredState,
  batches: AsyncGenerator<StoredBatch, void, undefined>,
  last: number,
  logHead: number,
): Promise<void> {
  try {
    while (state.head < last) {
      const { value: stored } = await batches.next();
      assert(stored !== undefined, 'the log has every entry up to its head');
      state.apply(stored.decode(), logHead, loadBatch);
    }
    state.engine.endTransaction();
  } catch (error) {
    // Closes the file that is being read.
    await batches.return();
    throw error;
  }
}
