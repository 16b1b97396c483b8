import type { MemoirError } from 'memoir';

/** The exit codes of all commands. */
export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  unreadable: 3,
  damaged: 4,
  locked: 5,
  refused: 6,
  unsafe: 7,
  different: 8,
  untested: 9,
  degraded: 10,
  interrupted: 130,
} as const;

export const EXIT_CODES = `Exit codes:
  0  done
  1  the disk, the database or the program failed
  2  wrong arguments, or a question that an option must answer; nothing was changed
  3  there is no such log, or it has data that this version or these definitions cannot read
  4  the data are damaged
  5  another process has the log open for writing
  6  rows were refused, or have changed since the batch that undo should restore
  7  going back from a release, or running it beside the one before, is not safe, or a projection differs
  8  a replay has found differences
  9  a replay has found no command to run
  10  this node works, but another member of its cluster does not
  130  interrupted`;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Ends a command with one sentence for the user. */
export class Failure extends Error {
  readonly exitCode: ExitCode;

  constructor(exitCode: ExitCode, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** The data are a set of stores, and the command has not named one. */
export class ManyStores extends Failure {
  constructor(message: string) {
    super(EXIT.usage, message);
  }
}

/** An error of memoir. The program's own copy of memoir throws other classes, so the name decides. */
export function isMemoirError(error: unknown): error is MemoirError {
  return error instanceof Error && error.name === 'MemoirError' && 'code' in error;
}
