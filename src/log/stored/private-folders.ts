import type { LogPlan } from '../byte-log.js';

/** The mode of a private folder. Other users cannot reach its files, whatever their own modes are. */
export const PRIVATE_MODE = 0o700;

/** The key of a method of the plans that create folders. */
export const MAKE_PRIVATE = Symbol.for('memoir.makePrivate');

export interface PrivatePlan {
  readonly [MAKE_PRIVATE]?: () => void;
}

/** Makes a plan create private folders from now on, also for backups, unless its own option says otherwise. */
export function usePrivateFolders(plan: LogPlan): void {
  (plan as PrivatePlan)[MAKE_PRIVATE]?.();
}
