import { TIMER_MS_MAX } from '../../platform/platform.js';

/** Extends a time limit that is meant for up to `usualBytes`, in proportion, for a larger write such as a rebuild. */
export function timeLimitFor(bytes: number, usualBytes: number, usualMs: number): number {
  return Math.min(TIMER_MS_MAX, usualMs * Math.max(1, Math.ceil(bytes / usualBytes)));
}
