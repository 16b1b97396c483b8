import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../../platform/errors.js';
import { entryAt, timeOf } from '../../../log/format/stored-entries.js';
import { isSameLog } from '../../../log/lineage.js';
import type { BackupRecord } from './backup-record.js';
import { originOf, type FrozenLog } from './copy-contents.js';
import type { FolderEnd } from './folder-end.js';

export interface FoundBackup {
  readonly dir: string;
  readonly record: BackupRecord;
  readonly end: FolderEnd;
}

/**
 * Refuses a source that does not continue the history in a backup.
 *
 * @throws `LineageChanged`, `OffsetCompacted`, `SourceBehind`
 */
export async function checkSource(source: FrozenLog, backup: FoundBackup): Promise<void> {
  const { dir, record, end } = backup;
  const { log } = source;
  const origin = originOf(source);
  const head = end.last.offset;
  const refusal = (cause: string, code: 'LineageChanged' | 'OffsetCompacted' = 'LineageChanged'): MemoirError =>
    new MemoirError(code, `${dir} was not updated: ${cause}. Keep it, and back up to a new folder`, {
      file: dir,
      head,
    });
  if (isCatchingUp(source, { lineage: record.lineage, head })) {
    const message = `${dir} was not updated: the source was emptied, and has not reached batch ${head} again`;
    throw new MemoirError('SourceBehind', message, { reason: 'SourceBehind', file: dir, head });
  }
  if (!isSameLog(origin.lineage, record.lineage))
    throw refusal('the source is another log, or was restored, repaired or emptied');
  if (head > record.head) throw refusal('a program has written to it');
  if (log.head < head) throw refusal(`it has the batches up to ${head}, but the source ends with ${log.head}`);
  if (log.floor > head + 1 && (source.deletions ?? 0) <= record.erasure)
    throw refusal(`the source has removed the batches ${head + 1} to ${log.floor - 1}`, 'OffsetCompacted');
  if (origin.erasure < record.erasure || !(await hasLastEntry(source, backup)))
    throw refusal(`the source does not continue its batch ${head}`);
}

/** True for the folder of a node that is being replaced: it is empty at first, and then gets the cluster's batches. */
export function isCatchingUp({ log, isOfNode }: FrozenLog, backup: Pick<BackupRecord, 'lineage' | 'head'>): boolean {
  if (log.lineage === '') return true;
  return isOfNode === true && log.head < backup.head && (log.head === 0 || isSameLog(log.lineage, backup.lineage));
}

/**
 * Checks that the source contains the backup's last entry. Comparing lineages is not enough: entries can be lost in a
 * crash, which keeps part of the lineage, or in a disk rollback, which keeps all of it.
 */
async function hasLastEntry(source: FrozenLog, { record, end }: FoundBackup): Promise<boolean> {
  const { entry, last } = end;
  const { lineage, erasure } = originOf(source);
  const original = await entryAt(source.log, last.offset);
  if (entry === undefined || original === undefined) return last.offset === 0 || lineage === record.lineage;
  // After an erasure, compare only the times: an erasure can change everything in a batch except offset and time.
  return erasure === record.erasure ? equalBytes(entry.body, original.body) : timeOf(entry) === timeOf(original);
}
