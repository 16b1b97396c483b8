import type { Abort } from '../async/abort.js';

/** Tells `Steps` whether they may wait, and when to let other work run: `if (pacer.isDue()) yield pacer.pause()`. */
export interface Pacer {
  /** Aborts the work while it waits for other processes. */
  readonly signal?: Abort | undefined;
  /** True if the work must not wait for a promise. */
  readonly isSync: boolean;
  isDue(isLong?: boolean): boolean;
  /** Lets other work run. Rejects if this work has been cancelled. */
  pause(): Promise<void>;
}

/** The pacer for work that runs to its end in one call. */
export const SYNC: Pacer = { isSync: true, isDue: () => false, pause: () => Promise.resolve() };
