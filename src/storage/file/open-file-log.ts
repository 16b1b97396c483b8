import type { ByteLog, StandbyLog } from '../../log/byte-log.js';
import { toMemoirError } from './files/file-errors.js';
import type { FileLogSettings } from './file-log-settings.js';
import { FileLog } from './file-log-writer.js';
import { fencedDisk } from './lock/fenced-disk.js';
import { acquireWriterLock, type WriterLock } from './lock/writer-lock.js';
import { refuseNodeFolder } from './node/node-mark.js';
import { recoverNodeFolder } from './node/recover-node-folder.js';
import type { RecoveredLog } from './recovery/crash-recovery.js';
import { recoverFolder } from './recovery/recover-folder.js';
import { verifiedBy } from './standby-follower.js';

/**
 * Opens a log for writing, and removes what an interrupted append left.
 *
 * @param admit runs before the log accepts appends. It can delay or refuse that, and change the lineage
 * @param standby as for `LogPlan.open`
 * @throws `LogLocked`, `Damaged`
 */
export async function openFileLog(
  settings: FileLogSettings,
  admit?: (log: RecoveredLog, lock: WriterLock) => Promise<RecoveredLog>,
  standby?: StandbyLog,
): Promise<FileLog & Pick<ByteLog, 'wasAbandoned'>> {
  const { host, isCopy, takeOver, node, lockWatcher } = settings;
  let { dir } = settings;
  try {
    await host.disk.makeDir(dir);
    // Resolved once: the process may change its working folder, and a symbolic link its target.
    dir = (await host.disk.realPath?.(dir)) ?? dir;
    if (node === undefined) await refuseNodeFolder(host.disk, dir);
    const lock = await acquireWriterLock(host, dir, { takesOver: takeOver, silentLock: lockWatcher.silentLock });
    try {
      const fenced = { ...settings, dir, host: { ...host, disk: fencedDisk(host.disk, lock) } };
      const found = { ...lock.found, ...(isCopy !== undefined && { isCopy }) };
      const { log, warning } = await (node === undefined
        ? recoverFolder(fenced.host, dir, settings.codecs, found, verifiedBy(standby))
        : recoverNodeFolder(fenced, found));
      await lock.settle();
      const admitted = admit === undefined ? log : await admit(log, lock);
      const opened = new FileLog(fenced, { ...admitted, names: await host.disk.list(dir) }, lock, warning);
      return Object.assign(opened, { wasAbandoned: lock.wasAbandoned });
    } catch (error) {
      // the first error is the one to report
      await lock.release().catch(() => undefined);
      throw error;
    }
  } catch (error) {
    throw toMemoirError(error, `cannot open the log in ${dir}`);
  }
}
