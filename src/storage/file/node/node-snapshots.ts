import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { toMemoirError } from '../../../codecs/bytes/value-error.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../../platform/scheduling/time-slices.js';
import { readSnapshotHeader, verifyChecksum, type SnapshotFile } from '../../../log/format/snapshot-decoder.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { openIfExists, readRange } from '../files/atomic-write.js';
import { snapshotName } from '../files/file-names.js';
import { readableSnapshotStore } from '../snapshots/file-snapshot-store.js';

/** @param oldest the least offset that is of interest @throws `FormatUnknown` */
export async function newestIntactSnapshot(
  { host, dir, codecs }: FileLogSettings,
  oldest = 0,
): Promise<SnapshotFile | undefined> {
  const shelf = readableSnapshotStore(host.disk, dir);
  for (const offset of (await shelf.list()).filter((one) => one >= oldest)) {
    try {
      return await verifiedSnapshot(await shelf.open(offset), codecs);
    } catch (cause) {
      const error = toMemoirError(cause, shelf.pathOf!(offset));
      if (!isDamage(error)) throw error;
    }
  }
  return undefined;
}

export async function verifiedSnapshot(bytes: Uint8Array, codecs: readonly ByteCodec[]): Promise<SnapshotFile> {
  const file = readSnapshotHeader(bytes, codecs);
  for await (const _ of inSlices(verifyChecksum(file), SLICE_MS, platform));
  return file;
}

export function isDamage(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'Damaged';
}

/** Implements `NodeFolder.readSnapshot`. */
export async function readSnapshotRange({ host, dir }: FileLogSettings, offset: number, at: number, length: number) {
  const file = await openIfExists(host.disk, `${dir}/${snapshotName(offset)}`);
  if (file === undefined) return new Uint8Array();
  try {
    return await readRange(file, at, Math.max(at, Math.min(at + length, await file.size())));
  } finally {
    await file.close();
  }
}
