import type { ClaimedLog, ClaimedLogOptions } from 'memoir/s3';

import type { Config } from './config.ts';

/** With BACKUP_URL, a log that waits for the previous server, restores an empty folder, and uploads every second. */
export async function logWithBackup(
  { isDeployed, dir }: Config,
  options: Pick<ClaimedLogOptions, 'signal' | 'onEnd'>,
): Promise<ClaimedLog | undefined> {
  const { BACKUP_URL: url, BACKUP_TAKEOVER_MS } = process.env;
  if (!isDeployed || !url) return undefined;
  const { claimedLog } = await import('memoir/s3'); // the AWS client would slow down every start
  const takeoverMs = BACKUP_TAKEOVER_MS ? Number(BACKUP_TAKEOVER_MS) : undefined;
  return claimedLog({ ...options, dir, url, takeoverMs });
}
