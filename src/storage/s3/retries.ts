import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { Host } from '../file/host/host.js';

export const RETRY_MS = 500;

/** True if the bucket or the disk has failed a request, whether or not that has taken effect. */
export function isFailedRequest(error: unknown): error is MemoirError {
  return error instanceof MemoirError && (error.code === 'LogRefused' || error.code === 'OutcomeUnknown');
}

export function isUnknownOutcome(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'OutcomeUnknown';
}

/** Turns a refusal into `OutcomeUnknown`, for a call whose write may have succeeded. Other errors stay as they are. */
export function unknownOutcomeError(error: unknown): unknown {
  if (!(error instanceof MemoirError) || error.code !== 'LogRefused') return error;
  const { message, reason, cause } = error;
  const fields = { cause, ...(reason && { reason }) };
  return new MemoirError('OutcomeUnknown', `${message}. The last write to the bucket may have succeeded`, fields);
}

/** True if a backup may succeed later: after an outage, a full disk, another writer, or a node that is catching up. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof MemoirError) || error.reason === 'BucketUnusable') return false;
  return error.code === 'LogLocked' || error.reason === 'SourceBehind' || isFailedRequest(error);
}

/**
 * No attempt begins after `limitMs`, but one that is running may finish. Once an attempt has had an unknown outcome, a
 * refusal of the last one is reported as `OutcomeUnknown`, too.
 */
export async function retryFor<A>(
  host: Host,
  limitMs: number,
  attempt: () => Promise<A>,
  isRetried = isTransient,
): Promise<A> {
  const deadline = platform.elapsed() + limitMs;
  let isUncertain = false;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      isUncertain ||= isUnknownOutcome(error);
      if (!isRetried(error) || platform.elapsed() + RETRY_MS > deadline)
        throw isUncertain ? unknownOutcomeError(error) : error;
      await sleep(host, RETRY_MS);
    }
  }
}

export function sleep(host: Host, ms: number): Promise<void> {
  return new Promise((resolve) => void host.after(ms, resolve));
}
