import { systemTableOfChange } from '../../codecs/schema/table-roles.js';
import type { AnyChange } from '../../log/batch.js';

/** Why a command was rejected. A rejected command has no effect on your tables. */
export interface Refusal {
  /** The code of a `Rejection` or a `MemoirError`, or `CommandFailed`. */
  readonly code: string;
  /** The data of a `Rejection`. */
  readonly data?: unknown;
  /** The `userMessage` of a `Rejection`: a text of up to 1,000 characters to show to the user. */
  readonly userMessage?: string;
  /** Why the server did not run the handler. `reason`, `message` and `path` are absent if the handler ran. */
  readonly reason?: ProblemReason;
  readonly message?: string;
  /** The invalid field, for example `input.title`. */
  readonly path?: string;
}

/** Why a server refused a request. It is more specific than the `code` of the `Problem`. */
export type ProblemReason =
  | 'RequestInvalid'
  | 'NotFound'
  | 'MethodNotAllowed'
  | 'MediaTypeUnsupported'
  | 'Unauthenticated'
  | 'LoginExpired'
  | 'UserChanged'
  | 'StoreChanged'
  | 'ReleaseTooOld'
  | 'StoreNotFound'
  | 'StoreNameInvalid'
  | 'Forbidden'
  | 'PastDenied'
  | 'CrossSite'
  | 'LimitExceeded'
  | 'CommandUnknown'
  | 'ClientTooOld'
  | 'ClientTooNew'
  | 'DefinitionsNeeded'
  | 'DefinitionsDiffer'
  | 'OutOfOrder'
  | 'IdReused'
  | 'CommandExpired'
  | 'ResultDeleted'
  | 'ReadOnly'
  | 'RebuildFailed'
  | 'NodeHalted'
  | 'NotWriter';

/** Replaces the digest of an erased input, since a digest could reveal a short value. It matches any input. */
export const ERASED_DIGEST = -1;

/** True for a change that only records that a command has run. */
export function changesSession(change: AnyChange): boolean {
  return systemTableOfChange(change)?.role.owner === 'sessions';
}
