import { checkFlag, checkOptions, MemoirError, show } from '../../../platform/errors.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { toMemoirError } from '../files/file-errors.js';
import type { LogReport } from '../repair/verify.js';
import { copyLog } from './copy-log.js';
import { checkOutside } from './folders.js';
import { withFrozenFolder } from './frozen-folder.js';
import { checkLaterReleases } from './later-releases.js';
import { warnOfMissedReleases } from './missed-releases.js';
import { logUntil, momentReached, type MomentReached } from './moment.js';
import { updateBackup, type BackupUpdate } from './update-backup.js';
import { writeFolder } from './write-folder.js';

/** Options of `restore` of a `fileLog`. */
export interface RestoreBackupOptions {
  /** The offset of the last batch to restore, or a time. Default: all batches. */
  readonly at?: number | Date | undefined;
  /**
   * Required if the backup records releases after `at`: `'keep'` to continue with the newest release, or `'forget'` to
   * return to the release that ran at that time. Default: none. For the backup of a node of memoir 0.13 or earlier,
   * omitting the option means `'forget'`.
   */
  readonly laterReleases?: 'keep' | 'forget' | undefined;
  /**
   * Gets the warning `MomentNotReached` if the backup ends before the time `at`, and `ReleasesMissed` for a tenant
   * that cannot catch up with the releases of its set. Throw it to cancel the restore.
   * Default: `onError` of the stores for an import, and otherwise `console.error`.
   */
  readonly onWarning?: ((warning: MemoirError) => void) | undefined;
}

/** The state of a restored folder. */
export interface RestoredLog extends LogReport, MomentReached {
  /** With `at`: the projections that lack rows because of a later erasure. Call `store.rebuild` for each. */
  readonly staleProjections?: readonly string[];
}

/** Options of `updateBackup`. */
export interface UpdateBackupOptions {
  /** Stops the copying. The backup stays usable. */
  readonly signal?: AbortSignal;
  /**
   * After an erasure, refuses to replace a backup that has batches which the source has removed. The backup then keeps
   * the erased values. Default: false, and the result names the batches in `lost`.
   */
  readonly keepHistory?: boolean;
}

/** @param others the names of further options that the method has @throws `OptionInvalid` */
export function checkRestoreOptions(method: string, options: RestoreBackupOptions, others: string[] = []): void {
  checkOptions(method, options, ['at', 'laterReleases', 'onWarning', ...others]);
  const { at, laterReleases, onWarning } = options;
  checkLaterReleases(laterReleases, at);
  if (onWarning !== undefined && typeof onWarning !== 'function')
    throw new MemoirError('OptionInvalid', `onWarning must be a function, got ${show(onWarning)}`);
}

export async function restoreFolder(
  settings: FileLogSettings,
  from: string,
  options: RestoreBackupOptions,
): Promise<RestoredLog> {
  checkRestoreOptions('restore', options);
  const { host, dir } = settings;
  const { at, laterReleases, onWarning } = options;
  await warnOfMissedReleases(host, from, options);
  if (at === undefined) return copyLog(settings, from, dir, 'restore');
  checkOutside(dir, from);
  return withFrozenFolder(host, from, async (source) => {
    const past = await logUntil(source, at, laterReleases, onWarning);
    const reached = await momentReached(past.log);
    const report = await writeFolder(settings, past, dir, 'restore');
    return { ...report, ...reached, staleProjections: past.staleProjections };
  }).catch((error: unknown) => {
    throw toMemoirError(error, `cannot copy the log in ${from} to ${dir}`);
  });
}

export async function updateBackupOfFolder(
  { host, dir, codecs }: FileLogSettings,
  to: string,
  options: UpdateBackupOptions,
): Promise<BackupUpdate> {
  checkOptions('updateBackup', options, ['signal', 'keepHistory']);
  const keepHistory = checkFlag('keepHistory', options.keepHistory);
  checkOutside(to, dir);
  const onRead = (): void => options.signal?.throwIfAborted();
  return updateBackup({ host, codecs, onRead, keepHistory }, (use, from) => withFrozenFolder(host, dir, use, from), to);
}
