import type { FollowedLog, LogPlan } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';

/** Attempts to open a log while its files are being replaced, and the time between two of them, in ms. */
const ATTEMPTS = 10;
const WAIT_MS = 50;

/**
 * Opens a log again if reading it has failed because values were erased from it meanwhile. Otherwise, throws `error`.
 *
 * @param before the log that was read, which is closed
 */
export async function reopenErasedLog(plan: LogPlan, before: FollowedLog, error: unknown): Promise<FollowedLog> {
  const { lineage, erasure = 0 } = before;
  await before.close();
  const mayBeErased = error instanceof MemoirError && ['LineageChanged', 'Damaged'].includes(error.code);
  for (let left = mayBeErased ? ATTEMPTS : 0; left > 0; left--) {
    const again = await plan.follow!().catch(() => undefined);
    const isSame = again === undefined || again.lineage === lineage;
    if (again !== undefined && isSame && (again.erasure ?? 0) > erasure) return again;
    await again?.close();
    if (!isSame) break;
    await platform.wait(WAIT_MS);
  }
  throw error;
}
