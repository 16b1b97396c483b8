import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';

/** The time after which a failure that lasts is reported again, in ms. */
const REPEAT_MS = 60_000;

/** Returns a function for failures of background work that is repeated. It reports one per minute at most. */
export function failureReporter(onError: (error: unknown) => void): (error: unknown) => void {
  let reportedAt = -Infinity;
  return (error) => {
    if (error instanceof MemoirError && error.code === 'StoreClosed') return;
    if (platform.elapsed() - reportedAt < REPEAT_MS) return;
    reportedAt = platform.elapsed();
    onError(error);
  };
}
