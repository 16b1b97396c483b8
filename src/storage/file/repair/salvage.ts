// Reads the intact parts of a damaged segment, including those that follow the damage.
import { SYNC_BYTES } from '../../../codecs/bytes/avro-container.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { readFrame, type Frame } from '../../../log/format/frame.js';
import { checkAccess } from '../files/file-errors.js';
import type { Disk } from '../host/disk.js';
import { entriesStart } from '../recovery/torn-write.js';
import { encodeSegmentHeader, type SegmentHeader, type SegmentHeaderFields } from '../segments/segment-header.js';

const PAGE_BYTES = 4096;

/** @param skipsBadPages true to return zeros for the pages that the disk cannot read */
export async function readDamagedFile(disk: Disk, path: string, skipsBadPages: boolean): Promise<Buffer> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = Buffer.alloc(await file.size());
    await file.read(bytes, 0).catch(async (error: unknown) => {
      if (!skipsBadPages) throw error;
      for (let at = 0; at < bytes.length; at += PAGE_BYTES)
        await file.read(bytes.subarray(at, at + PAGE_BYTES), at).catch((cause: unknown) => checkAccess(path, cause));
    });
    return bytes;
  } finally {
    await file.close();
  }
}

/** The frames of each block up to its first damaged one, by offset. */
export function intactFrames(bytes: Buffer, { size, syncMarker }: SegmentHeader): ReadonlyMap<number, Frame> {
  const frames = new Map<number, Frame>();
  for (let start = size; start < bytes.length;) {
    const marker = bytes.indexOf(syncMarker, start);
    const end = marker < 0 ? bytes.length : marker;
    const first = start + entriesStart(bytes.subarray(start, end));
    let at = first;
    try {
      while (at < end) {
        const frame = readFrame(bytes, at, end);
        frames.set(frame.offset, frame);
        at = frame.end;
      }
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
    }
    // What follows the last valid frame may be a damaged sync marker, and then another block.
    start = (at > first ? at : end) + SYNC_BYTES;
  }
  return frames;
}

/**
 * Reconstructs a damaged header from `fields` by trying each fsync policy and value of `isKept`. A candidate is right
 * if the file contains its sync marker, which is derived from the header and ends every block.
 */
export function originalHeader(bytes: Buffer, fields: SegmentHeaderFields): SegmentHeader | undefined {
  return (['always', 'timed', 'never'] as const)
    .flatMap((policy) => [true, false].map((isKept) => encodeSegmentHeader({ ...fields, policy, isKept })))
    .find(({ syncMarker }) => bytes.indexOf(syncMarker) >= 0);
}
