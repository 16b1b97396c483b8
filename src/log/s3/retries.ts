import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { Host } from '../file/host/host.js';

export const RETRY_MS = 500;

/** True if the bucket or the disk has failed a request. */
export function isRefusal(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'LogRefused';
}

/** True if a backup may succeed later: after an outage, a full disk, another writer, or a node that is catching up. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof MemoirError) || error.reason === 'BucketUnusable') return false;
  return error.code === 'LogRefused' || error.code === 'LogLocked' || error.reason === 'SourceBehind';
}

/** No attempt begins after `limitMs`, but one that is running may finish. */
export async function retryFor<A>(
  host: Host,
  limitMs: number,
  attempt: () => Promise<A>,
  isRetried = isTransient,
): Promise<A> {
  const deadline = platform.elapsed() + limitMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isRetried(error) || platform.elapsed() + RETRY_MS > deadline) throw error;
      await sleep(host, RETRY_MS);
    }
  }
}

export function sleep(host: Host, ms: number): Promise<void> {
  return new Promise((resolve) => void host.after(ms, resolve));
}
