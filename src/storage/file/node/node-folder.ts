import type { NodeFolder } from '../../../log/stored/node-log.js';
import { readCompletedBackup } from '../backup/backup-record.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { NODE_MARK } from '../files/file-names.js';
import { filePositionStore } from '../files/file-position-store.js';
import { listIfExists } from '../host/disk.js';
import { openFileLog } from '../open-file-log.js';
import { agreementFile } from '../upgrade/agreement-file.js';
import { erasureFiles } from './erasure-files.js';
import { raiseMark } from './node-mark.js';
import { readSnapshotRange } from './node-snapshots.js';
import { stageHistory } from './staged-history.js';

export function nodeFolder(settings: FileLogSettings): NodeFolder {
  const { dir } = settings;
  const { disk } = settings.host;
  const open = (lineage?: string) =>
    openFileLog({ ...settings, policy: 'always', blockingWrites: false, node: { lineage } });
  return {
    open,
    isOfNode: async () => (await listIfExists(disk, dir)).includes(NODE_MARK),
    recordDeletions: (number) => raiseMark(disk, dir, NODE_MARK, number),
    agreement: agreementFile(disk, dir),
    erasure: erasureFiles(settings),
    async readPositions(lineage) {
      const source = await readCompletedBackup(disk, dir);
      const all = await filePositionStore(disk, dir).load();
      return all.map((one) => (one.lineage === source?.lineage ? { ...one, lineage } : one));
    },
    readSnapshot: (offset, at, length) => readSnapshotRange(settings, offset, at, length),
    stageHistory: (lineage, floor) => stageHistory(settings, lineage, floor),
  };
}
