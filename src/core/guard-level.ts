import type { OutcomeRules } from './outcome-rules.js';

/**
 * How much of the purity guard applies to handlers and folds.
 *
 * - `strict`: all of it.
 * - `lenient`: all but the refusal of `node:crypto`, whose functions only `createFsm` wraps.
 * - `none`: for old entries that ran unguarded in production mode, and so must still pass whatever they use.
 */
export type GuardLevel = 'strict' | 'lenient' | 'none';

/** @param isStrict see `MachineSettings` */
export function guardLevel({ mode }: Pick<OutcomeRules, 'mode'>, isStrict: boolean): GuardLevel {
  if (isStrict) return 'strict';
  return mode === 'production' ? 'none' : 'lenient';
}
