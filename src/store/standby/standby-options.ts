import type { LogPlan } from '../../log/byte-log.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, invalidDefinition as invalid, show } from '../../platform/errors.js';

/**
 * Whether a standby has loaded the state of the log and follows its writer. If it gets the lock while it is not warm,
 * it loads the state then, as a process without `standby` does.
 */
export type StandbyState = { readonly isWarm: true } | { readonly isWarm: false; readonly reason: string };

/** The option `standby` of `openStore`. */
export interface StandbyOptions {
  /**
   * Called when the standby is warm, so that the old process can be stopped, and when it is not warm for a new reason,
   * such as an erasure after which it loads the state again. Not called if the folder is free. Default: none.
   */
  readonly onChange?: ((state: StandbyState) => unknown) | undefined;
  /**
   * Ends the wait: `openStore` rejects with `WaitAborted`. It has no effect once the store has begun to open. Default:
   * none.
   */
  readonly signal?: Abort | undefined;
}

/** Checks the option `standby`. Returns undefined if it is off. @throws `DefinitionInvalid`, `OptionInvalid` */
export function standbyOptions(given: unknown, plan: LogPlan, hasSnapshot: boolean): StandbyOptions | undefined {
  if (given === undefined || given === false) return undefined;
  const options = given === true ? {} : given;
  if (typeof options !== 'object' || options === null)
    throw invalid('standby', `must be true, false or an object such as { onChange }, got ${show(given)}`);
  checkOptions('standby', options, ['onChange', 'signal']);
  const { onChange, signal } = options as StandbyOptions;
  if (onChange !== undefined && typeof onChange !== 'function')
    throw invalid('standby.onChange', `must be a function, got ${show(onChange)}`);
  if (signal !== undefined && typeof (signal as Partial<Abort> | null)?.addEventListener !== 'function')
    throw invalid('standby.signal', `must be an AbortSignal, got ${show(signal)}`);
  if ('join' in plan)
    throw invalid('standby', 'is not needed on a shared log, where every process follows the writer: leave it out');
  if (plan.standBy === undefined)
    throw invalid('standby', 'needs a log that has `standBy`, such as `fileLog`: use `waitForLock` for this log');
  if (hasSnapshot) throw invalid('standby', 'cannot be set together with `snapshot`, which needs an empty log');
  return { onChange, signal };
}
