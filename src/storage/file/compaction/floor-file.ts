// An empty file records in its name before which offset the history was deleted, while the segments still have it. So
// the record has no bytes that could be damaged, and a follower finds it in the listing that it reads anyway.
//
// The name also has the checksum of a lineage, and the record covers no batch after the last segment of that lineage.
// Otherwise it would hide new batches, after a repair or a version of memoir that ignores the file has reused offsets.

import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { removeIfExists, writeAtomically } from '../files/atomic-write.js';
import { floorName, floorsIn } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';

/** The lineage in the header of a segment, and the offset of its last batch. */
export interface SegmentEnd {
  readonly lineage: string | undefined;
  readonly last: number;
}

/** @param lineage that of a segment with the batch before `offset`, or with a later one. That batch must be synced */
export async function writeFloor(disk: Disk, dir: string, offset: number, lineage: string): Promise<void> {
  const name = nameOf(offset, lineage);
  await writeAtomically(disk, dir, name, []);
  for (const [, old] of floorsIn(await disk.list(dir))) if (old !== name) await removeIfExists(disk, `${dir}/${old}`);
}

/** The offset before which the history was deleted; 0 if the folder has no record. @param segments oldest first */
export function recordedFloor(names: readonly string[], segments: () => readonly SegmentEnd[]): number {
  const floors = floorsIn(names).map(([offset, name]) => {
    const end = segments().findLast(({ lineage }) => lineage !== undefined && nameOf(offset, lineage) === name);
    return end === undefined ? 0 : Math.min(offset, end.last + 1);
  });
  return Math.max(0, ...floors);
}

function nameOf(offset: number, lineage: string): string {
  return floorName(offset, crc32c(new TextEncoder().encode(lineage)));
}
