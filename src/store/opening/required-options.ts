// The options that a program must state before it writes to a stored log. A reader deletes no history and runs no
// effects, so it needs none of them.

import { requireEnvironmentFor } from '../../features/effects/environment.js';
import type { LogPlan } from '../../log/byte-log.js';
import { DEFAULT_KEEP } from '../../log/retention/retention-options.js';
import { invalidDefinition, type MemoirError } from '../../platform/errors.js';
import type { FullSettings } from '../full-settings.js';

/** What is known of a log before it is opened. */
type Limits = Pick<LogPlan, 'keep' | 'hasDefaultLimit'>;

/** @param retain the option as it was given @throws `DefinitionInvalid` */
export function checkRequiredOptions(settings: FullSettings, log: Limits, retain: unknown): void {
  if (settings.outbox !== undefined) requireEnvironmentFor('effects', settings);
  if (settings.isForTool || retain !== undefined) return;
  if ((settings.options.keep ?? log.keep ?? 'all') !== 'all')
    throw retainMissing('with `keep`, which can otherwise delete history from the log, and not only from memory');
  if (log.hasDefaultLimit === true) throw defaultLimitError();
}

/** The error for a log that deletes old batches by default. */
export function defaultLimitError(): MemoirError {
  return retainMissing(`for this log, which otherwise retains only the last ${DEFAULT_KEEP.batches} batches`);
}

function retainMissing(when: string): MemoirError {
  const advice = "Pass `retain: 'all'`, or a limit such as `retain: { batches }` to delete older batches for good";
  return invalidDefinition('retain', `is required ${when}. ${advice}`);
}
