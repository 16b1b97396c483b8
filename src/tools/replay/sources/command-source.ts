import type { Tables } from '../../../codecs/definitions/table-types.js';
import type { Transaction } from '../../../txn/transaction-types.js';
import type { RecordedOutcome } from '../../../commands/recorded-commands/recorded-command.js';
import type { CommandRun } from '../../../commands/recorded-commands/stored-record.js';
import type { AnyBatch } from '../../../log/batch.js';
import type { MergedCommand, ReplayedCommand } from '../replay-types.js';

/** A recorded command, paired with its current handler. */
export interface Rerun {
  readonly name: string;
  /** Equal for the attempts of one call with an id. */
  readonly call?: string | undefined;
  /** The transaction in which the command originally ran. */
  readonly run: CommandRun;
  readonly outcome: RecordedOutcome;
  /** False if the log has only the status and the code of the outcome. */
  readonly hasAnswer: boolean;
  /** True if it is unknown whether the current schema would accept the caller's original input. */
  readonly isUnvalidated?: boolean;
  /** Runs the handler on a new copy of the input. @throws `CannotRerun`, and whatever rejects the command */
  readonly execute: (tx: Transaction<Tables>) => unknown;
  describe(): ReplayedCommand;
}

/** A command that cannot run again. */
export type Obstacle = Omit<MergedCommand, 'offset'>;

/** Undefined if the batch did not come from one of the program's commands. */
export type FoundCommand = Rerun | Obstacle | undefined;

/** Finds the command of each batch. Callers must pass the batches in log order. */
export interface CommandSource {
  commandOf(batch: AnyBatch): FoundCommand | Promise<FoundCommand>;
  close?(): Promise<void>;
}

/** Ends a transaction whose handler needs something that the log does not have. */
export class CannotRerun extends Error {
  constructor(readonly obstacle: Obstacle) {
    super(`the command ${obstacle.name} cannot run again`);
  }
}
