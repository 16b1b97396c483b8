import { resolve } from 'node:path';

import type { LogPlan } from '../../../log/byte-log.js';
import { OPEN_CLAIMED, type ClaimedPlan } from '../../../log/stored/claimed-plan.js';
import { FILE_LOG_OPTIONS, fileLog, fileLogSettings, type FileLogOptions } from '../../file/file-log.js';
import { ClaimedFolder, type LogOrigin, type OpenedFolder } from './claimed-folder.js';
import type { Clocks } from './claim-term.js';
import { DEFAULT_TAKEOVER_MS } from '../head-access.js';
import type { ObjectStore } from '../object-store.js';
import { parseS3Url, S3Store } from '../s3-store.js';
import type { Abort } from '../../../platform/async/abort.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import {
  BUCKET_OPTIONS,
  checkS3Options,
  RETENTION_OPTIONS,
  SCHEDULE_OPTIONS,
  scheduleOf,
  type BackupRetentionOptions,
  type BackupScheduleOptions,
  type BucketOptions,
} from '../s3-options.js';
import type { ContinuousBackup } from '../backup-loop.js';

/** Options of `claimedLog`: those of `fileLog`, and those of its backup. */
export interface ClaimedLogOptions
  extends FileLogOptions, BucketOptions, BackupRetentionOptions, BackupScheduleOptions {
  /**
   * How long this program may fail to renew its claim before another one takes over. After four fifths of that time,
   * the store refuses writes and stops its effects, until it has renewed the claim. Keep it far above the longest time
   * for which your event loop blocks. Default: 30,000.
   *
   * `Infinity` chooses manual takeovers: the store keeps writing while the bucket is unavailable, and after a crash, a
   * program with another folder waits for `memoir lock s3://bucket/prefix --take-over`. Before you run
   * `memoir lock --take-over`, make sure that the program that holds the claim has stopped.
   */
  readonly takeoverMs?: number | undefined;
  /**
   * Ends the wait for the claim and the download: `openStore` rejects with `WaitAborted`. It has no effect once the
   * claim is taken. Default: none.
   */
  readonly signal?: Abort | undefined;
}

/** The result of `claimedLog`, for the option `log` of `openStore`. */
export interface ClaimedLog extends LogPlan, ContinuousBackup {
  /** Where the store got its data; undefined until `openStore` has opened the log. */
  origin(): LogOrigin | undefined;
}

const OPTIONS = [...BUCKET_OPTIONS, ...RETENTION_OPTIONS, ...SCHEDULE_OPTIONS, 'takeoverMs', 'signal'];

/**
 * Defines a log in a folder with a backup in S3, which one program at a time can claim. It lets a store move to an
 * empty disk at each deploy.
 *
 * - `openStore` waits while another program has the claim, and restores the backup if the folder is empty. If the
 *   bucket is unavailable, it opens a folder that has data, and rejects for an empty one.
 * - If the claim has expired, for example during a pause of the process, a write waits up to five seconds for one
 *   renewal. If that renewal fails, no write waits again for four fifths of `takeoverMs`. A store with `sync: true`
 *   cannot wait, nor can `addTable`, or `nextId` in a `transactAsync` that began before the pause.
 * - While the claim is not renewed, transactions reject with `LogRefused` and the reason `ClaimExpired`, and effects
 *   and timers wait. A transaction that was being written when the claim expired rejects with `OutcomeUnknown`.
 * - `store.close()` uploads the rest and releases the claim, or rejects. The next program's effects, subscriptions and
 *   clients then continue. Until then, the backup keeps the process alive.
 * - If another program takes over, the store closes itself. `onEnd` gets an error whose `offset` and `head` are the
 *   first and the last batch whose upload was not confirmed, if there are any.
 *
 * A transaction resolves before it is uploaded, so a takeover after a crash or during an outage loses the newest ones.
 * The successor's `onError` then gets the warning `WritesMayBeLost`. A store with `readOnly` just reads the folder.
 *
 * If the bucket is unavailable, a restart that has its data opens as soon as its first request has failed, which can
 * take 30 seconds. It writes once it has the claim, or at once if it has kept a manual one. If it had closed cleanly,
 * its clients reload their rows. If `openStore` or `close` rejects with `OutcomeUnknown`, it may have taken or released
 * the claim. The next program then gets either a handover, or a restore after `takeoverMs`.
 *
 * - `store.restore()` is refused. Restore the backup to a moment instead.
 * - Do not call `restoreBackup({ ifEmpty })` or `memoir restore --if-empty` before opening. That would turn each
 *   handover into a restore, which pauses effects or is refused.
 * - A handover was clean if `memoir info s3://…` shows the same generation as before.
 * - The first deploy with a claim must not overlap. A program without one does not make its successor wait.
 * - `memoir backup` is refused while the claim is renewed.
 * - An idle program renews its claim every ten seconds, which makes about 260,000 writes a month.
 * - Nodes and tenants take no claim. They need a disk that they keep, or for tenants PostgreSQL.
 * - `metrics({ shop: store, backup: log })` measures the backup. Wrong credentials and a deleted bucket count as an
 *   outage, so alert on `memoir_backup_age_seconds`.
 *
 * @throws `OptionInvalid`
 * @example
 * ```ts
 * import { openStore, type Tables } from 'memoir';
 * import { claimedLog } from 'memoir/s3';
 *
 * const log = claimedLog({ dir: 'data', url: 's3://backups/shop' });
 * export const openShop = (tables: Tables) => openStore({ tables, log, environment: 'production' });
 * ```
 */
export function claimedLog(options: ClaimedLogOptions): ClaimedLog {
  checkS3Options('claimedLog', options, [...FILE_LOG_OPTIONS, ...OPTIONS]);
  const { url, client, onTransfer } = options;
  return claimedLogIn(() => new S3Store(url, { client, onTransfer }), { ...options, dir: resolve(options.dir) });
}

/** @param connect called for each opening */
export function claimedLogIn(
  connect: () => ObjectStore & { close(): void },
  options: ClaimedLogOptions,
  clocks: Clocks = platform,
): ClaimedLog {
  const { dir, retainMs, keepHistory, signal, takeoverMs = DEFAULT_TAKEOVER_MS } = options;
  const ofFolder = { dir, ...Object.fromEntries(Object.entries(options).filter(([name]) => !OPTIONS.includes(name))) };
  const folder = fileLog(ofFolder);
  const { codec, keep, snapshotEvery } = folder;
  const log = fileLogSettings(ofFolder);
  const settings = { log, host: log.host, dir, retainMs, keepHistory, signal, takeoverMs, ...scheduleOf(options) };
  const refuse = () => Promise.reject(new MemoirError('OptionInvalid', 'a claimed log must be opened by openStore'));
  let opened: OpenedFolder | undefined;
  const plan: ClaimedLog & ClaimedPlan = {
    url: parseS3Url(options.url).url,
    codec,
    ...(keep !== undefined && { keep }),
    ...(snapshotEvery !== undefined && { snapshotEvery }),
    open: refuse,
    follow: () => folder.follow(),
    standBy: () => folder.standBy!(),
    isLocked: () => log.lockWatcher.isLocked(),
    status: () => opened?.loop.status() ?? { state: 'starting', head: 0, ageMs: 0, failures: 0, error: undefined },
    flush: () => opened?.loop.flush() ?? refuse(),
    origin: () => opened?.origin,
    async [OPEN_CLAIMED]({ environment, retainedBytes, standby, onError, stop }) {
      const store = connect();
      const disconnect = (): void => store.close();
      const onEnd = (error: MemoirError): void => {
        stop(error);
        options.onEnd?.(error);
      };
      const callbacks = { onError, onWarning: onError, onEnd, disconnect, now: platform.clock, clocks };
      try {
        opened = await ClaimedFolder.open({ ...settings, ...callbacks, store, environment, retainedBytes, standby });
        return opened.log;
      } catch (error) {
        disconnect();
        throw error;
      }
    },
  };
  return plan;
}
