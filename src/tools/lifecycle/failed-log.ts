import { setTimeout as sleep } from 'node:timers/promises';

import { backoffMs } from '../../core/facade.js';
import { isWritable } from './health.js';
import type { ServerApp } from './server-types.js';
import { RESTARTS_VARIABLE } from './supervisor-channel.js';
import { diskProblem } from './trial-write.js';

const CHECK_MS = 1000;
const TRIALS = { firstMs: 1000, maxMs: 30_000 };

/**
 * Resolves when the log has failed, and its disk accepts writes again. An earlier restart would also end the reads,
 * since opening a log writes.
 *
 * @throws (rejects) when the signal is aborted
 */
export async function waitUntilRestartHelps(
  store: ServerApp['store'],
  dir: string,
  signal: AbortSignal,
): Promise<void> {
  // The backoff continues across restarts, in case the trial succeeds where the log keeps failing.
  for (let failures = Number(process.env[RESTARTS_VARIABLE] ?? 0); ; failures++) {
    while (await isWritable(store)) await sleep(CHECK_MS, undefined, { signal });
    await sleep(backoffMs(TRIALS, failures), undefined, { signal });
    const problem = await diskProblem(dir);
    if (problem !== undefined) console.error(`${problem} The server answers only reads until that changes.`);
    else if (!(await isWritable(store))) return signal.throwIfAborted();
  }
}
