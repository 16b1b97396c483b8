// A subscription pauses in a copy of the data only if the log records an environment, so one that outlives its process
// must not publish from a log that stays without one.

import type { StoreParts } from '../../core/store-parts.js';
import { invalidDefinition, type MemoirError } from '../../platform/errors.js';
import { requireEnvironmentFor, type EnvironmentSettings } from '../effects/environment.js';
import { isDurable } from './subscription-settings.js';

/** The store that has the stored log: the subscribed one, or the source of a background projection. */
export type StoredSource = Pick<StoreParts, 'metadata'> & {
  readonly settings: { readonly isReadOnly: boolean; readonly machine?: unknown };
};

/** Call with the options of `changes` on a stored log. @throws `DefinitionInvalid` */
export function checkSubscriptionEnvironment(settings: EnvironmentSettings, options: object): void {
  if (isDurable(options)) requireEnvironmentFor('a subscription with `name` or `after`', settings);
}

export function unnamedLogError(): MemoirError {
  return invalidDefinition(
    'environment',
    'is not recorded in the log, so a read-only subscription cannot tell the log from a copy. Deploy the writer with ' +
      '`environment` first; an empty log records it with its first batch',
  );
}
