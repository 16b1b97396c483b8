import { platform } from '../../core/facade.js';

/** A longer wait is split, because a timer holds only 31 bits of milliseconds. */
const STEP_MS_MAX = 2 ** 30;

/** Like `startTimer`, but does not keep the process alive. Returns a function that cancels it. */
export function startBackgroundTimer(ms: number, act: () => void): () => void {
  if (ms === Infinity) return () => undefined;
  const step = Math.min(ms, STEP_MS_MAX);
  let cancel = platform.after(step, act, () => {
    if (ms > step) cancel = startBackgroundTimer(ms - step, act);
    else act();
  });
  return () => cancel();
}
