import type { ByteLog, StandbyLog } from '../byte-log.js';

export const OPEN_CLAIMED = Symbol.for('memoir.openClaimed');

/** A log that a process on another machine can take over. `openStore` calls `[OPEN_CLAIMED]` instead of `open`. */
export interface ClaimedPlan {
  [OPEN_CLAIMED](claimant: Claimant): Promise<ByteLog>;
}

/** The store that opens a `ClaimedPlan`. */
export interface Claimant {
  readonly environment: string | undefined;
  /** `retain.bytes`, if the store has that limit. */
  readonly retainedBytes: number | undefined;
  /** As for `LogPlan.open`. */
  readonly standby?: StandbyLog | undefined;
  readonly onError: (error: unknown) => void;
  /** Stops the store's effects and closes the store, or makes `openStore` fail. The log already refuses appends. */
  readonly stop: (cause: Error) => void;
}
