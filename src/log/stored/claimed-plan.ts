import type { MemoirError } from '../../platform/errors.js';
import type { ByteLog, StandbyLog } from '../byte-log.js';

export const OPEN_CLAIMED = Symbol.for('memoir.openClaimed');
export const CLAIM = Symbol.for('memoir.claim');

/** A log that a process on another machine can take over. `openStore` calls `[OPEN_CLAIMED]` instead of `open`. */
export interface ClaimedPlan {
  [OPEN_CLAIMED](claimant: Claimant): Promise<ClaimedByteLog>;
}

export type ClaimedByteLog = ByteLog & { readonly [CLAIM]: LogClaim };

/** A store acknowledges writes and runs effects only while the claim of its log is valid. */
export interface LogClaim {
  /** Returns `LogRefused` while the claim is not valid. It reads the clock, so it is right after a pause, too. */
  refusal(): MemoirError | undefined;
  /**
   * Renews a claim that has expired, for a write that can wait. Resolves when that has succeeded, failed or taken too
   * long. Undefined if the claim is valid, or if such a wait has recently failed.
   */
  renewal(): Promise<void> | undefined;
  /** Set by the store. Called after each renewal, and once the claim has expired, before it can be taken over. */
  onChange: () => void;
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
