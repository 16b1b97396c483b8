import type { Position } from '../log/position.js';
import type { ProblemReason } from './problem.js';

/** A command in a request. It has a `sequence` if the request has a `client`, and otherwise an `id`. */
export interface WireCommand {
  readonly id?: string;
  /** Counts from 1 in the queue of a client, without gaps. */
  readonly sequence?: number;
  readonly name: string;
  /** The version of the input; 1 by default. */
  readonly version?: number;
  /** As the caller wrote it, before any schema has run. */
  readonly input: unknown;
  /** The milliseconds since the command was first sent. Past the retention, the server refuses to run it. */
  readonly age?: number;
}

/** The body of `POST commands`. */
export interface CommandsRequest {
  /** The random id of one queue of commands. */
  readonly client?: string;
  /** The highest sequence that the client is done with. The server forgets outcomes up to it, and never runs them. */
  readonly confirmed?: number;
  /** The id of the user who made the commands. If another one is logged in, none of them runs. */
  readonly user?: string | number;
  /** By command, the digest of the input that the client defines now. */
  readonly definitions?: Readonly<Record<string, string>>;
  readonly commands: readonly WireCommand[];
}

/** Why a command has changed nothing. */
export interface Refusal {
  /** The code of a `Rejection` or a `MemoirError`, or `CommandFailed`. */
  readonly code: string;
  /** The data of a `Rejection`. */
  readonly data?: unknown;
  /** These are present only if the handler did not run. `path` is the field at fault, for example `input.title`. */
  readonly reason?: ProblemReason;
  readonly message?: string;
  readonly path?: string;
}

/** What became of a command. */
export type CommandOutcome = (
  | { readonly status: 'accepted'; readonly value?: unknown }
  | ({ readonly status: 'rejected' } & Refusal)
) & {
  /** A state that includes the command: that of its own batch, or a later one if it is `repeated`. */
  readonly position: Position;
  /** True if this is the stored outcome of an earlier request. */
  readonly repeated?: true;
};

/** The answer to `POST commands`: an outcome for each command, in order. */
export interface CommandsResponse {
  readonly outcomes: readonly CommandOutcome[];
}
