import { isWritten } from '../codecs/bytes/avro-container.js';
import type { ByteLog, ReadableLog } from '../log/byte-log.js';
import { MemoirError } from '../platform/errors.js';
import { SLICE_MS } from '../platform/scheduling/time-slices.js';
import type { Engine } from '../engine/tables/engine.js';
import type { LogReadOptions } from './encoding/stored-batches.js';
import type { LoadedTables } from './loaded-tables.js';
import { MERGE_THRESHOLD } from './merge/net-rows.js';
import { LoadedState } from './snapshot-loader.js';

export interface SnapshotChoice {
  /** Used in place of the rows of the snapshot at their offset. */
  readonly tables?: LoadedTables | undefined;
  /** True if the caller can merge `savedRows` with the later batches. */
  readonly canMerge?: boolean;
}

/**
 * Deletes snapshots of batches that the log has lost. New batches get the same offsets, and the snapshots would not
 * match them.
 */
export async function dropSnapshotsAfterHead({ shelf, head }: ByteLog): Promise<void> {
  if ((await shelf.list()).some((offset) => offset > head)) await shelf.dropAfter(head);
}

/**
 * Loads the newest intact snapshot of a log. Damaged ones are reported and skipped. If an intact one is found, or the
 * log still has its first batch, the damaged ones are set aside (if the log is open for writing), so that they do not
 * count as fallbacks.
 *
 * @param createEngine returns an empty engine to load into
 * @returns undefined if there is none and the log has all batches
 * @throws `Damaged` if there is none and the log lacks its first batches
 */
export async function loadNewestSnapshot(
  parts: LogReadOptions,
  createEngine: () => Engine,
  { tables, canMerge = false }: SnapshotChoice = {},
): Promise<LoadedState | undefined> {
  const { durableLog, codec, onError } = parts;
  const damaged: number[] = [];
  let last: MemoirError | undefined;
  for (const offset of await durableLog.shelf.list()) {
    // Skips a snapshot if batches between it and the start of the log are missing.
    if (offset > durableLog.head || offset < durableLog.floor - 1) continue;
    let bytes: Uint8Array | undefined;
    try {
      bytes = await durableLog.shelf.open(offset);
      // After a failure, the rows must prove to be intact before a newer snapshot is set aside.
      const defersRows = canMerge && last === undefined && durableLog.head - offset > MERGE_THRESHOLD.batches;
      // Later batches may remove the duplicates of an index that has become unique, so the caller checks after them.
      const allowsDuplicates = offset < durableLog.head;
      const options = { ...parts, guards: parts.rules, sliceMs: SLICE_MS, isOwn: true, defersRows, allowsDuplicates };
      const reading = { codec, sliceMs: SLICE_MS };
      const { snapshot, loaded } = await (tables?.offset === offset
        ? LoadedState.around(tables, bytes, reading, createEngine(), options)
        : LoadedState.verified(bytes, reading, createEngine(), options));
      await setDamagedAside(durableLog, damaged);
      parts.onSchema?.(snapshot.schema, 0);
      loaded.snapshotBytes = bytes.length;
      return loaded;
    } catch (error) {
      last = snapshotError(error, offset, durableLog.shelf, bytes);
      onError(last);
      if (last.code === 'Damaged') damaged.push(offset);
    }
  }
  if (durableLog.floor === 1) {
    await setDamagedAside(durableLog, damaged);
    return undefined;
  }
  throw new MemoirError(
    'Damaged',
    `the log starts at offset ${durableLog.floor}, and no intact snapshot has the state before it: ` +
      'restore one from a backup',
    { floor: durableLog.floor, head: durableLog.head, ...(last !== undefined && { cause: last }) },
  );
}

/**
 * The error for a snapshot that cannot be loaded, with its path. A file with an intact header is not damaged: a newer
 * version of memoir or another codec wrote it. @throws the given error if it is not about the snapshot
 */
function snapshotError(
  error: unknown,
  offset: number,
  { pathOf }: ReadableLog['shelf'],
  bytes: Uint8Array | undefined,
): MemoirError {
  if (!(error instanceof MemoirError) || (error.code !== 'Damaged' && error.code !== 'FormatUnknown')) throw error;
  const isDamaged = error.code === 'Damaged' || bytes === undefined || !isWritten(bytes);
  const file = error.file ?? pathOf?.(offset);
  const name = file ?? `the snapshot at offset ${offset}`;
  return new MemoirError(isDamaged ? 'Damaged' : 'FormatUnknown', `${name} cannot be loaded: ${error.message}`, {
    ...(file !== undefined && { file }),
    ...(isDamaged && { byte: error.byte ?? 0 }),
    offset,
    cause: error,
  });
}

async function setDamagedAside({ shelf }: ReadableLog, damaged: readonly number[]): Promise<void> {
  for (const offset of damaged) await shelf.setAside?.(offset);
}
