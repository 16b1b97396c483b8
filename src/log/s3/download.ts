import { avro } from '../../codecs/avro/avro-codec.js';
import { json } from '../../codecs/json/json-codec.js';
import { completeBackup } from '../file/backup/backup-record.js';
import { stageCopy } from '../file/backup/staged-copy.js';
import { fillFolder, type CopyKind } from '../file/backup/write-folder.js';
import { toMemoirError } from '../file/files/file-errors.js';
import { isUnfinishedCopy, segmentsIn, snapshotsIn } from '../file/files/file-names.js';
import { listIfExists, type Disk } from '../file/host/disk.js';
import type { Host } from '../file/host/host.js';
import { isDamage } from '../file/node/node-snapshots.js';
import type { LogReport } from '../file/repair/verify.js';
import { decodePositions } from '../format/consumer-positions.js';
import type { BackupState } from './backup-state.js';
import { sequenceOf } from './blobs.js';
import { keysOf, readBackup } from './head.js';
import type { ObjectStore } from './object-store.js';
import { markRestored, type RestoreRecord } from './restore-record.js';
import { StoredGeneration, type GenerationChoice } from './stored-generation.js';

export interface Download {
  readonly report: LogReport;
  readonly record: RestoreRecord;
}

/**
 * Restores a generation into an empty folder, which opens only once it is complete and verified. Returns undefined if
 * the prefix has no backup.
 *
 * @param kind `backup` for a folder that names its source, as a repair needs it
 * @throws (rejects) `LogNotEmpty`, `LogLocked`, `LogRefused`, `Damaged`, `FormatUnknown`, `OptionInvalid`
 */
export async function downloadBackup(
  host: Host,
  store: ObjectStore,
  dir: string,
  choice: GenerationChoice = {},
  kind: CopyKind = 'restore',
): Promise<Download | undefined> {
  let commit = await readBackup(store);
  if (commit === undefined) return undefined;
  for (;;) {
    try {
      return await writeGeneration(host, commit.state, new StoredGeneration(store, commit.state, choice), dir, kind);
    } catch (error) {
      const key = (isDamage(error) ? error.file?.replace(`${store.url}/`, '') : undefined) ?? '';
      if (sequenceOf(key) === undefined) throw toMemoirError(error, `cannot copy ${store.url} to ${dir}`);
      // It is no damage if retention or an erasure has deleted the object meanwhile.
      const newer = await readBackup(store);
      if (newer === undefined || keysOf(newer).has(key)) throw error;
      commit = newer;
    }
  }
}

async function writeGeneration(
  host: Host,
  { id }: BackupState,
  log: StoredGeneration,
  dir: string,
  kind: CopyKind,
): Promise<Download> {
  const { number, consumers } = log.generation;
  const positions = decodePositions(new TextEncoder().encode(consumers))!;
  // A copy into an existing folder is staged within it, where the next attempt removes what a kill has left.
  await host.disk.makeDir(dir);
  return stageCopy(host, dir, async (staged) => {
    const report = await fillFolder({ host, codecs: [avro, json] }, { log, positions }, staged);
    const record = { backup: id, generation: number, head: report.head, lineage: report.lineage };
    if (kind === 'backup') await completeBackup(host.disk, staged, log);
    else await markRestored(host.disk, staged, record);
    return { report: { ...report, dir }, record };
  });
}

/** False for what an interrupted restore has left. Rejects if the folder exists and cannot be read. */
export async function hasData(disk: Disk, dir: string): Promise<boolean> {
  const names = await listIfExists(disk, dir);
  return !isUnfinishedCopy(names) && segmentsIn(names).length + snapshotsIn(names).length > 0;
}
