import { writeAtomically } from '../files/atomic-write.js';
import type { Disk } from '../host/disk.js';
import { nextSegment, type NextEntry } from '../segments/next-segment.js';

/**
 * Adds an empty segment of format 2 to a log of format 1 whose files are about to be replaced. If this process dies
 * before all of them are, a release that knows only format 1 would ignore the new ones, and append to the old ones,
 * which are then lost.
 */
export async function endFormat1(disk: Disk, dir: string, entry: NextEntry): Promise<void> {
  const { name, header } = nextSegment(undefined, false, entry);
  await writeAtomically(disk, dir, name, [header.bytes]);
}
