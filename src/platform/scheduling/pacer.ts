import { SLICE_MS, TimeSlice, type Scheduler } from './time-slices.js';

/** Tells `Steps` whether they may wait, and when to let other work run: `if (pacer.isDue()) yield pacer.pause()`. */
export interface Pacer {
  /** True if the work must not wait for a promise. */
  readonly isSync: boolean;
  isDue(): boolean;
  /** Rejects if the work is to end. */
  pause(): Promise<void>;
}

/** For work that runs to its end in one call. */
export const SYNC: Pacer = { isSync: true, isDue: () => false, pause: () => Promise.resolve() };

/** For work in time slices. @param check is called after each pause, and throws if the work is to end */
export function slicedPacer(scheduler: Scheduler, check: () => void = () => undefined): Pacer {
  const slice = new TimeSlice(SLICE_MS, scheduler);
  return {
    isSync: false,
    isDue: () => slice.isOver(),
    async pause() {
      await slice.pause();
      check();
    },
  };
}
