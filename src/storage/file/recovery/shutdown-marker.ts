import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { MemoirError } from '../../../platform/errors.js';
import { runSteps, settled, type Steps } from '../../../platform/async/steps.js';
import type { EntryRef } from '../segments/hash-chain.js';
import { hasCode, type Disk, type SyncDisk } from '../host/disk.js';
import { checkAccess } from '../files/file-errors.js';
import { SHUTDOWN_MARKER } from '../files/file-names.js';
import { parseDigest } from '../segments/segment-header.js';
import { createSteps, readIfExists, writeTemporary } from '../files/atomic-write.js';

/** Part of the checksum of a reset marker, so that no other marker is taken for one. */
const RESET = 'begun';

/** Records where a log ended when it was closed, so that a missing tail is detected. */
export interface ShutdownMarker extends EntryRef {
  readonly lineage: string;
  /** True after a reset: the log has a snapshot at this offset and no entries yet, so no segment ends there. */
  readonly isReset: boolean;
}

/** Reads the marker; returns undefined if there is none. It is written atomically, so an invalid one is `Damaged`. */
export async function readShutdownMarker(disk: Disk, dir: string): Promise<ShutdownMarker | undefined> {
  const path = `${dir}/${SHUTDOWN_MARKER}`;
  const bytes = await readIfExists(disk, path);
  if (bytes === undefined) return undefined;
  try {
    const content = JSON.parse(new TextDecoder().decode(bytes)) as Readonly<Record<string, unknown>>;
    const { head, digest, lineage, begun, crc } = content;
    const last = { offset: head as number, digest: parseDigest(digest as string) };
    if (crc === checksum(head, digest, lineage, ...(begun === true ? [RESET] : [])))
      return { ...last, lineage: lineage as string, isReset: begun === true };
  } catch {
    // handled like a wrong checksum
  }
  const summary = `${path} is damaged`;
  throw new MemoirError('Damaged', `${summary}. Call \`repair\` to keep the valid entries`, {
    summary,
    file: path,
    byte: 0,
  });
}

/** As `readShutdownMarker`, but returns `unreadable` for a damaged marker. @throws (rejects) `LogRefused` */
export function readMarkerIfIntact(disk: Disk, dir: string): Promise<ShutdownMarker | 'unreadable' | undefined> {
  return readShutdownMarker(disk, dir).catch((error: unknown) => {
    checkAccess(dir, error);
    return 'unreadable' as const;
  });
}

export async function writeShutdownMarker(disk: Disk, dir: string, marker: ShutdownMarker): Promise<void> {
  await runSteps(markerSteps(disk, dir, marker));
}

/** As `writeShutdownMarker`, for a synchronous or an asynchronous disk. */
export function markerSteps(disk: Disk | SyncDisk, dir: string, marker: ShutdownMarker): Steps<void> {
  return createSteps(disk, dir, SHUTDOWN_MARKER, encodeMarker(marker));
}

/** Writes the marker under a temporary name, which it returns. */
export async function prepareShutdownMarker(disk: Disk, dir: string, marker: ShutdownMarker): Promise<string> {
  return writeTemporary(disk, dir, SHUTDOWN_MARKER, [encodeMarker(marker)]);
}

function encodeMarker(marker: ShutdownMarker): Uint8Array {
  const { offset, lineage, isReset } = marker;
  const content = { head: offset, digest: marker.digest.toHex(), lineage, ...(isReset && { begun: true }) };
  const crc = checksum(offset, content.digest, lineage, ...(isReset ? [RESET] : []));
  return new TextEncoder().encode(`${JSON.stringify({ ...content, crc })}\n`);
}

/** Removes the marker durably. Required before anything is appended. */
export function* removeShutdownMarker(disk: Disk | SyncDisk, dir: string): Steps<void> {
  try {
    yield* settled(disk.remove(`${dir}/${SHUTDOWN_MARKER}`));
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
  yield* settled(disk.syncDir(dir));
}

function checksum(...fields: readonly unknown[]): number {
  return crc32c(new TextEncoder().encode(fields.join(' ')));
}
