import type { ByteLog } from './byte-log.js';

export const OPEN_CLAIMED = Symbol.for('memoir.openClaimed');

/** The plan of a log that a process on another machine can take over. `openStore` calls this instead of `open`. */
export interface ClaimedPlan {
  [OPEN_CLAIMED](claimant: Claimant): Promise<ByteLog>;
}

/** The store that opens such a log. */
export interface Claimant {
  readonly environment: string | undefined;
  readonly onError: (error: unknown) => void;
  /** Ends the store's effects and closes it, or fails its opening. The log already refuses appends. */
  readonly stop: (cause: Error) => void;
}
