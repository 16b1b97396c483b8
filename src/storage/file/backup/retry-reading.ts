import { MemoirError } from '../../../platform/errors.js';
import type { Host } from '../host/host.js';

const ATTEMPTS = 100;
const WAIT_MS = 20;

/**
 * Repeats the reading of a folder whose writer may replace its files.
 *
 * @param attempt returns undefined if they were replaced meanwhile
 * @throws (rejects) `LogRefused` if the files keep being replaced
 */
export async function retryReading<A>(
  host: Host,
  dir: string,
  attempt: () => Promise<{ readonly value: A } | undefined>,
): Promise<A> {
  for (let left = ATTEMPTS; left > 0; left--) {
    const result = await attempt();
    if (result !== undefined) return result.value;
    await new Promise<void>((resolve) => host.after(WAIT_MS, resolve));
  }
  const advice =
    'try again. If an erasure or repair was interrupted, open the log for writing, which completes it. If the update ' +
    'of a backup was, repeat it';
  throw new MemoirError('LogRefused', `the files of ${dir} are being replaced: ${advice}`, { file: dir });
}
