import { copyGraph } from '../../codecs/values/copy-graph.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { TIMER_MS_MAX } from '../../platform/platform.js';
import { checkRuntime } from '../../platform/runtime/check-runtime.js';
import { avro } from '../../codecs/avro/avro-codec.js';
import { json } from '../../codecs/json/json-codec.js';
import type { FollowedLog, LogPlan, SnapshotEvery } from '../../log/byte-log.js';
import { NODE_FOLDER, type NodePlan } from '../../log/stored/node-log.js';
import { keepOptionError, type Keep } from '../../log/retention/retention-options.js';
import { compactFolder, type CompactedLog, type CompactOptions } from './compaction/compact-folder.js';
import type { FileLogSettings } from './file-log-settings.js';
import { openFileLog } from './open-file-log.js';
import { followFileLog } from './file-log-follower.js';
import { countingDisk } from './host/counting-disk.js';
import type { Host } from './host/host.js';
import { nodeHost } from './host/node-host.js';
import { LockWatcher } from './lock/lock-watcher.js';
import { summarizeLog, type LogSummary } from './log-summary.js';
import { nodeFolder } from './node/node-folder.js';
import { repairFileLog, type LogRepair, type RepairOptions } from './repair/repair.js';
import { verifyLiveLog, type LogReport } from './repair/verify.js';
import { standByFileLog } from './standby-follower.js';
import { copyLog } from './backup/copy-log.js';
import {
  restoreFolder,
  updateBackupOfFolder,
  type RestoreBackupOptions,
  type RestoredLog,
  type UpdateBackupOptions,
} from './backup/folder-backups.js';
import type { BackupUpdate } from './backup/update-backup.js';

/** Options of `fileLog`. */
export interface FileLogOptions {
  /**
   * The folder of the log, created if it does not exist. Only one process can write to it at a time. The path is
   * resolved when the log is opened, so the store stays in its folder if the working directory or a symbolic link
   * changes.
   */
  readonly dir: string;
  /**
   * When appended bytes are synced to the disk: `always`, before the append resolves; `{ everyMs }`, at that interval;
   * or `never`, which leaves it to the operating system. Unless it is `always`, a crash of the machine can lose the
   * newest entries. A sync can then also fail after its transactions have resolved: `onError` gets `OutcomeUnknown`,
   * the store becomes read-only, and `close` unlocks the folder and rejects. Default: `always`.
   *
   * With every value, a crash of the process loses nothing. If a crash of the machine loses transactions, subscribers
   * may already have seen them. So unless the value is `always`, memoir gives the log a new lineage after such a crash,
   * and refuses to resume from positions that were saved under the old lineage.
   *
   * If you back up to S3 from Windows, keep this option at `always`. Otherwise a power cut can remove batches from the
   * folder that were already uploaded. The folder then no longer matches the backup, and uploads fail until you start a
   * full copy with `memoir backup --new-generation`.
   */
  readonly fsync?: 'always' | 'never' | { readonly everyMs: number };
  /**
   * Lets the log write synchronously, without Node's thread pool, while the program mostly commits small transactions
   * one after the other to a fast disk. This is faster, but a stalled disk then blocks the event loop. With `false`,
   * the log always uses the pool. No effect on stores with `sync: true`. Default: true.
   */
  readonly blockingWrites?: boolean;
  /**
   * The size in bytes at which a new log file starts. Old entries are removed a whole file at a time. Default: 64 MiB.
   */
  readonly segmentBytes?: number;
  /** How rows are encoded. Default: `avro`. */
  readonly codec?: ByteCodec;
  /**
   * The default of the store's option `keep`: how much history stays in memory. For the log, set the store's `retain`.
   * Default: none.
   */
  readonly keep?: Keep;
  /**
   * How often a snapshot is written, in batches or bytes of batches. Default: when the log has grown by the size of the
   * last snapshot, and by at least 4 MiB, on the disk. `close` then also saves a small one if the log has grown by
   * 256 KiB. If a snapshot cannot be written, `onError` is called and the store continues. Each snapshot begins a new
   * log file, and opening a folder takes longer if it has thousands of them.
   *
   * While a snapshot is saved, the log may grow by 2 MiB, plus half of what the snapshot has written. Beyond that,
   * transactions resolve later until it has caught up. That also holds for shared logs and nodes, but not with
   * `sync: true`.
   */
  readonly snapshotEvery?: SnapshotEvery;
  /**
   * Whether the folder is a copy of a log that may have been written to since. A copy gets a new lineage, so that
   * readers which have seen later batches of the original notice that the history differs. Copied files are detected,
   * but a disk that was restored as a whole is not: open it once with `true`. Use `false` for a folder that was moved
   * to another disk. Default: detected.
   *
   * A folder that is only renamed within its file system does not count as a copy. Remove `false` after the move, or
   * every later copy runs the original's effects.
   */
  readonly isCopy?: boolean;
  /**
   * Opens the folder even if another process has it open for writing, for example because that process hangs. The other
   * process can then no longer write: its pending transactions reject with `OutcomeUnknown`, and later ones with
   * `LogRefused`. No acknowledged transaction is lost. Default: false.
   */
  readonly takeOver?: boolean;
  /** Called with the number of bytes after each read, to show the progress of long work. Default: none. */
  readonly onRead?: (bytes: number) => void;
  /**
   * Replaces the file system, timers or other parts of the environment, for tests and simulations. Default: the real
   * ones.
   */
  readonly host?: Partial<Host>;
}

/** The result of `fileLog`: a log that is not open yet. Pass it to `openStore`, or use its maintenance methods. */
export interface FileLogPlan extends LogPlan {
  readonly dir: string;
  /** Opens the log for reading while another process writes it. @throws `Damaged`, `FormatUnknown` */
  follow(): Promise<FollowedLog>;
  /**
   * Returns a quick summary of the folder, even while another process writes to it. Reads the headers of the files, and
   * the newest log file. Does not look for damage.
   * @throws `Damaged` if the folder cannot be read
   */
  inspect(): Promise<LogSummary>;
  /**
   * Reads the whole log and reports what it holds, what is damaged, and how much a repair would keep. Changes nothing.
   * Snapshots are decoded and their rows compared with the state hash, which takes as long as loading them. If the
   * codec of a snapshot is not available, only its checksum is verified. Begins again if an erasure or an update of a
   * backup replaces the files meanwhile.
   *
   * @throws `LogRefused` if the files keep being replaced, or if the update was interrupted
   */
  verify(): Promise<LogReport>;
  /**
   * Repairs a damaged log. Keeps the entries up to the newest valid one that can be reached from the start of the log
   * or from a snapshot, and moves the dropped data to a separate folder. With `latest`, it also corrects batches that a
   * wrong clock has dated too late. The log gets a new lineage.
   * Damaged positions of consumers are set aside, so that these start again.
   *
   * With `from`, it restores what is damaged from a backup instead, and drops no batch. The lineage stays, unless the
   * damage hides where the log ended.
   * @throws `LogLocked`, `OptionInvalid`; `LineageChanged` for a backup of another history, or from before the last
   *   erasure; `Damaged` if the backup lacks what is needed
   */
  repair(options?: RepairOptions): Promise<LogRepair>;
  /**
   * Deletes old history for good, also on a disk without free space. It keeps the batches that follow the two newest
   * intact snapshots, and those that a named consumer has not read. It also deletes the snapshots that a store would
   * not keep. The log must be closed.
   * @throws `LogLocked`, `OptionInvalid`, `Damaged`; `LogRefused` without a snapshot, and for the folder of a node
   */
  compact(options: CompactOptions): Promise<CompactedLog>;
  /**
   * Copies the log, with its history and snapshots, to a new folder, while it may be written to. The copy is verified,
   * and can be opened like any log; it has a lineage of its own. @throws `LogNotEmpty`, `Damaged`
   */
  backup(to: string): Promise<LogReport>;
  /**
   * Copies what is new to a backup of this log, or creates one. After an erasure, it replaces all files of the backup.
   * If it fails or is interrupted, the backup stays usable.
   *
   * An update adds the new batches, and keeps those that the source no longer retains. To limit a backup's size, start
   * a new folder periodically. An update is refused if the source was restored, or repaired without a backup, has lost
   * batches, or has deleted some that the backup still lacks. In that case, back up to a new folder. Make sure the
   * source retains all batches written between updates. After an erasure, the backup needs room for both copies.
   *
   * @throws `LineageChanged` or `OffsetCompacted` if this log does not continue the backup, or for `keepHistory`;
   *   `LogNotEmpty` if the folder is not a backup; `LogLocked` during another update; `Damaged`, `LogRefused`;
   *   `SourceBehind` if this log is empty, or its node is catching up
   */
  updateBackup(to: string, options?: UpdateBackupOptions): Promise<BackupUpdate>;
  /**
   * Copies a backup, or its history up to a moment, to the folder of this log, which must be empty.
   *
   * After `forget`, redeploy the later releases that you want, in order. `keep` is refused if a data upgrade ran after
   * the moment. Once retention has deleted the first batches and all snapshots up to a moment, a release that has a
   * `migrate` step or a `drop`, or changes the tables of a projection, can make that moment impossible to restore. The
   * error `OffsetCompacted` then names the offsets that you can restore.
   *
   * @throws `LogNotEmpty`, `Damaged`, `OffsetInvalid`, `OffsetCompacted`, `OffsetInFuture`, `OptionInvalid`
   */
  restore(from: string, options?: RestoreBackupOptions): Promise<RestoredLog>;
}

export const FILE_LOG_OPTIONS = [
  'dir',
  'fsync',
  'blockingWrites',
  'segmentBytes',
  'codec',
  'keep',
  'snapshotEvery',
  'isCopy',
  'takeOver',
  'onRead',
  'host',
];
const SEGMENT_BYTES = 2 ** 26;

/**
 * Defines a log that is stored as files in a folder, for the option `log` of `openStore`. This call does not open the
 * log.
 *
 * Concurrent transactions share one write and one sync. The indexes of tables are built in the background after the
 * store has opened. A scan of an unfinished index does the rest of that work first, so the first scans of a large table
 * can be slow. `get` and `find` never wait.
 *
 * A folder retains every batch, uncompressed, unless the store has `retain`. To write less, keep large values and
 * fields that change often in separate tables.
 *
 * After a crash on the same machine and in the same container, the next process sees that the holder has exited.
 * Elsewhere, or after a reboot, it takes over when the lock has had no heartbeat for 6 seconds. A paused holder, as at
 * a breakpoint, keeps the lock on the same machine, except on Windows or in a worker thread.
 *
 * If log files are missing but a newer snapshot is intact, the store opens with that snapshot under a new lineage, and
 * tells `onError` what is lost.
 *
 * New folders get the mode 700, and new files 600, also those of backups. Existing ones keep their modes.
 *
 * The files contain their schema, so the command line can read any folder. Your own tools can do the same with
 * `storedDefinitions`, and with `readLog`, which reads batches without loading the state. The log files and snapshots
 * are also standard Avro files.
 *
 * Unless you set `snapshotEvery` or a reader holds history, the folder takes at most this much space, plus what you
 * write while a snapshot is being saved: 6 × (2 × size of a snapshot + size of the retained batches) + 20 MiB.
 *
 * @throws `OptionInvalid`
 * @example
 * ```ts
 * import { fileLog } from 'memoir/log/file';
 *
 * const log = await fileLog({ dir: 'data', fsync: { everyMs: 100 } }).open();
 * console.log(log.floor, log.head);
 * await log.close();
 * ```
 */
export function fileLog(options: FileLogOptions): FileLogPlan {
  checkOptions('fileLog', options, FILE_LOG_OPTIONS);
  const { dir, codec = avro, keep, snapshotEvery } = options;
  const settings = fileLogSettings(options);
  const { codecs } = settings;
  const plan: FileLogPlan & NodePlan = {
    [NODE_FOLDER]: nodeFolder(settings),
    dir,
    codec,
    ...(keep !== undefined && { keep: copyGraph(keep) }),
    ...(snapshotEvery !== undefined && { snapshotEvery: copyGraph(snapshotEvery) }),
    open: (standby) => openFileLog(settings, undefined, standby),
    follow: () => followFileLog(settings.host, dir),
    standBy: () => standByFileLog(settings.host, dir),
    isLocked: () => settings.lockWatcher.isLocked(),
    inspect: () => summarizeLog(settings.host, dir),
    verify: () => verifyLiveLog(settings.host, dir, codecs),
    async repair(changes = {}) {
      checkRepair(changes);
      return repairFileLog(settings.host, dir, codecs, changes);
    },
    compact: (given) => compactFolder(settings.host, dir, given),
    backup: (to) => copyLog(settings, dir, to, 'backup'),
    updateBackup: (to, given = {}) => updateBackupOfFolder(settings, to, given),
    restore: (from, given = {}) => restoreFolder(settings, from, given),
  };
  return plan;
}

/** @throws `OptionInvalid` */
export function fileLogSettings(options: FileLogOptions): FileLogSettings {
  // `verify` and `repair` open no store, and would take an intact snapshot for a damaged one.
  checkRuntime();
  const { dir, fsync = 'always', segmentBytes = SEGMENT_BYTES, codec, keep, snapshotEvery, host } = options;
  const { isCopy, takeOver = false, blockingWrites = true } = options;
  if (typeof dir !== 'string' || dir === '') throw invalid('dir', dir, 'must be the path of a folder');
  if (!isPositive(segmentBytes)) throw invalid('segmentBytes', segmentBytes, 'must be a number of bytes above 0');
  if (codec !== undefined && !isObject(codec, 'coder'))
    throw invalid('codec', codec, 'must be a codec such as `avro` from memoir/avro');
  if (host !== undefined && !isObject(host)) throw invalid('host', host, 'must be an object with parts of a Host');
  const keepError = keep === undefined ? undefined : keepOptionError(keep);
  if (keepError !== undefined)
    throw new MemoirError('OptionInvalid', `${keepError.path} of fileLog ${keepError.says}`, { path: keepError.path });
  if (snapshotEvery !== undefined) checkEvery(snapshotEvery);
  const everyMs = isObject(fsync) ? (fsync as { readonly everyMs?: unknown }).everyMs : 0;
  const isTimed = isPositive(everyMs) && everyMs <= TIMER_MS_MAX;
  if (!isTimed && fsync !== 'always' && fsync !== 'never')
    throw invalid('fsync', fsync, `must be 'always', 'never' or { everyMs } with at most ${TIMER_MS_MAX} ms`);
  const policy = typeof fsync === 'object' ? 'timed' : fsync;
  for (const [name, flag] of Object.entries<unknown>({ isCopy, takeOver, blockingWrites }))
    if (flag !== undefined && typeof flag !== 'boolean') throw invalid(name, flag, 'must be true or false');
  const fullHost = hostWith(options);
  return {
    dir,
    policy,
    everyMs: Number(everyMs),
    blockingWrites,
    segmentBytes,
    codecs: [codec ?? avro, avro, json],
    isCopy,
    takeOver,
    host: fullHost,
    lockWatcher: new LockWatcher(fullHost, dir),
  };
}

function hostWith({ host: parts, onRead }: FileLogOptions): Host {
  const host = { ...nodeHost(), ...parts };
  if (onRead === undefined) return host;
  if (typeof onRead !== 'function') throw invalid('onRead', onRead, 'must be a function of a number of bytes');
  return { ...host, disk: countingDisk(host.disk, onRead) };
}

function isPositive(value: unknown): value is number {
  return typeof value === 'number' && value > 0;
}

/** `null` is excluded: an untyped caller may pass it. */
function isObject(value: unknown, method?: string): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return method === undefined || typeof (value as Readonly<Record<string, unknown>>)[method] === 'function';
}

function checkEvery(every: SnapshotEvery): void {
  checkOptions('snapshotEvery', every, ['batches', 'bytes']);
  for (const [name, count] of Object.entries(every) as readonly [string, unknown][]) {
    if (count !== undefined && !isPositive(count))
      throw invalid(`snapshotEvery.${name}`, count, 'must be a number above 0');
  }
}

function checkRepair(options: RepairOptions): void {
  checkOptions('repair', options, ['from', 'latest']);
  const { from, latest } = options as { readonly from?: unknown; readonly latest?: unknown };
  if (from !== undefined && (typeof from !== 'string' || from === ''))
    throw new MemoirError('OptionInvalid', `from must be the path of a folder, got ${show(from)}`, { path: 'from' });
  if (latest !== undefined && !(latest instanceof Date && Number.isFinite(latest.getTime())))
    throw new MemoirError('OptionInvalid', `latest must be a valid Date, got ${show(latest)}`, { path: 'latest' });
}

function invalid(path: string, value: unknown, rule: string): MemoirError {
  return new MemoirError('OptionInvalid', `${path} of fileLog ${rule}, got ${show(value)}`, { path });
}
