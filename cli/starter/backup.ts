import type { ClaimedLog } from 'memoir/s3';

import type { Config } from './config.js';

const LATE_MS = 20_000;

/**
 * With BACKUP_URL, a log that waits for the previous server, restores an empty folder, and uploads every second.
 *
 * @param stopping ends the wait. It is also aborted if another server takes over
 */
export async function logWithBackup({ mode, dir }: Config, stopping: AbortController): Promise<ClaimedLog | undefined> {
  const { BACKUP_URL: url, BACKUP_TAKEOVER_MS } = process.env;
  if (mode !== 'production' || !url) return undefined;
  const { claimedLog } = await import('memoir/s3'); // the AWS client would slow down every start
  const takeoverMs = BACKUP_TAKEOVER_MS ? Number(BACKUP_TAKEOVER_MS) : undefined;
  return claimedLog({ dir, url, takeoverMs, signal: stopping.signal, onEnd: () => stopping.abort() });
}

const ORIGINS = {
  empty: 'Began empty: the backup has no data',
  folder: 'Continued from the data folder',
  handover: 'Was handed over by the previous server',
  restore: 'Restored the backup, which may lack the last writes of the previous server',
};

/** Says where the data came from, so that a wrong BACKUP_URL or a lost volume shows in the log. */
export function describeStart(log: ClaimedLog | undefined, head: number): string {
  if (log === undefined && head === 0) return 'Began empty: the data folder has no data';
  return `${ORIGINS[log?.origin() ?? 'folder']} (offset ${head})`;
}

export function isBackedUp(log: ClaimedLog): boolean {
  const { state, ageMs } = log.status();
  return state === 'empty' || (state !== 'failed' && ageMs < LATE_MS);
}
