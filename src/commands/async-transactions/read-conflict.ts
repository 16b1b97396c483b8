import type { ErrorFields } from '../../platform/errors.js';

/** Why a transaction cannot be committed: data that it has read has changed since. */
export interface ReadConflict {
  /** A sentence without a full stop. */
  readonly what: string;
  readonly fields: ErrorFields;
  /** Set if nothing has changed, but the body needs old events of this stream, which have to be read first. */
  readonly missingStream?: string;
}
