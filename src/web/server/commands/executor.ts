import type { CallWork } from '../../../commands/execute-call.js';
import type { Call, CallResult } from '../../../commands/run-once.js';
import type { Position } from '../../../core/facade.js';
import type { StoredRecording } from '../../../store/facade.js';
import type { CommandRequest } from './command-request.js';
import type { FilterResult } from './result-filter.js';
import type { ServedCommand } from './served-command.js';

/** A command that is ready to run. */
export interface Job {
  readonly command: ServedCommand;
  /** The validated input, upcast to the current version; undefined if the call has a refusal. */
  readonly input: unknown;
  /** The checked input as the client has sent it, if that was in an older version. */
  readonly older: { readonly version: number; readonly input: unknown } | undefined;
  /** The estimated size of the input. */
  readonly inputBytes: number;
  readonly call: Call;
  /** Undefined if the server does not record. */
  readonly record: StoredRecording | undefined;
  /** Undefined if results are sent as they are. */
  readonly filter: FilterResult | undefined;
  readonly request: CommandRequest;
}

/** What a job does in its transaction. */
export type Work = CallWork;

export interface Executed {
  readonly result: CallResult;
  readonly position: Position;
  /** True if the job's filter was already applied inside the transaction, where it identifies rows best. */
  readonly isFiltered?: boolean;
}

/**
 * Runs a job with `runOnce`, and resolves when its outcome is stored. Jobs are started without waiting for the earlier
 * ones, so that they share a write to the disk or the network. One that overtakes another is `early`.
 */
export type Execute = (job: Job) => Promise<Executed>;

/** Runs commands on a store or a state machine. */
export interface Executor {
  readonly execute: Execute;
  /** The time that the next transaction gets, which decides what has expired. */
  readonly now: () => number;
  /** Catches up with the writes of other processes. Only stores on a shared log have it. */
  readonly sync?: (() => Promise<void>) | undefined;
}
