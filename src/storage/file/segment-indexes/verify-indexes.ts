import { ValueError } from '../../../codecs/bytes/value-error.js';
import { messageOf } from '../../../platform/error-message.js';
import { platform } from '../../../platform/platform.js';
import { runSteps } from '../../../platform/async/steps.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { removeIfExists } from '../files/atomic-write.js';
import { indexesIn } from '../files/file-names.js';
import { hasCode, type Disk } from '../host/disk.js';
import { FolderIndexes } from './folder-indexes.js';
import { IndexFile } from './index-file.js';
import { readHead } from './index-head.js';
import { OpenFiles } from './open-files.js';

/** The state of the index of a segment. A fault loses nothing: the writer of the log builds the index again. */
export interface IndexReport {
  readonly file: string;
  /** The offset of the first entry of its segment. */
  readonly offset: number;
  readonly fault?: string;
}

/** Reads all index files of a folder, and compares each with its segment. */
export async function verifyIndexes(disk: Disk, dir: string, names: readonly string[]): Promise<IndexReport[]> {
  if (disk.blocking === undefined) return [];
  const matching = await FolderIndexes.read(disk, dir, names);
  const files = new OpenFiles(disk.blocking, dir);
  const reports: IndexReport[] = [];
  for (const [offset, file] of indexesIn(names)) {
    try {
      await runSteps(new IndexFile(files, file, readHead(files, file)).content(new TimeSlice(platform)));
      reports.push({ file, offset, ...(!matching.has(file) && { fault: 'does not match its segment' }) });
    } catch (error) {
      const fault = error instanceof ValueError ? error.message : messageOf(error);
      // The writer may have removed it in the meantime.
      if (!hasCode(error, 'ENOENT')) reports.push({ file, offset, fault });
    }
    files.forgetAll();
  }
  return reports;
}

/** Removes the index files that have a fault. */
export async function removeFaultyIndexes(disk: Disk, dir: string): Promise<void> {
  const faulty = (await verifyIndexes(disk, dir, await disk.list(dir))).filter(({ fault }) => fault !== undefined);
  for (const { file } of faulty) await removeIfExists(disk, `${dir}/${file}`);
}
