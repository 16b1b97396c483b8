import { Cancellation } from './abort.js';
import { platform } from '../platform.js';

/** Waits for a promise, but not longer than `ms`. Returns whether it has settled. */
export async function settlesWithin(ms: number, promise: Promise<unknown>, wait = platform.wait): Promise<boolean> {
  const ended = new Cancellation();
  const settled = (): boolean => true;
  try {
    return await Promise.race([promise.then(settled, settled), wait(ms, ended).then(() => false)]);
  } finally {
    // Cancel the timer, which would keep the process alive.
    ended.abort();
  }
}
