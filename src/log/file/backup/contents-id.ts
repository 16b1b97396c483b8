import { ValueError } from '../../../codecs/bytes/value-error.js';
import { segmentsIn } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';
import { isReplacing } from '../recovery/replacement-files.js';
import { readSegmentHeader } from '../segments/segment-header.js';

/**
 * Identifies what a log contains, apart from new entries: it changes when the log is restored, or values are erased.
 * Undefined while the files are being replaced.
 */
export async function contentsId(disk: Disk, dir: string): Promise<string | undefined> {
  const names = await disk.list(dir);
  if (isReplacing(names)) return undefined;
  const newest = segmentsIn(names).at(-1);
  if (newest === undefined) return '';
  const file = await disk.open(`${dir}/${newest[1]}`, 'read');
  try {
    const { lineage, erasure } = await readSegmentHeader(file, await file.size());
    return `${lineage} ${erasure}`;
  } catch (error) {
    // A damaged header says nothing. `verify` reports it.
    if (error instanceof ValueError) return '';
    throw error;
  } finally {
    await file.close();
  }
}
