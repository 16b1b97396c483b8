// The options that a program must state before it writes to a stored log. A reader deletes no history and runs no
// effects, so it needs none of them.

import { requireEnvironmentFor } from '../../changes/effects/environment.js';
import type { LogPlan } from '../../log/byte-log.js';
import { invalidDefinition, type MemoirError } from '../../platform/errors.js';
import type { FullSettings } from '../full-settings.js';

/** What is known of a log before it is opened. */
type Limits = Pick<LogPlan, 'keep' | 'hasDefaultLimit'>;

/** @param retain the option as it was given @throws `DefinitionInvalid` */
export function checkRequiredOptions(settings: FullSettings, log: Limits, retain: unknown): void {
  if (settings.outbox !== undefined) requireEnvironmentFor('effects', settings);
  if (settings.isForTool || retain !== undefined) return;
  if ((settings.options.keep ?? log.keep ?? 'all') !== 'all')
    throw retainMissing('with `keep`, which limits only the history in memory');
  if (log.hasDefaultLimit === true) throw defaultLimitError();
}

/** The error for a log whose database is not made to hold all history. */
export function defaultLimitError(): MemoirError {
  return retainMissing('for this log, whose database may be too small for all history');
}

function retainMissing(when: string): MemoirError {
  const advice = "Pass `retain: 'all'`, or a limit such as `retain: { batches }` to delete older batches for good";
  return invalidDefinition('retain', `is required ${when}. ${advice}`);
}
