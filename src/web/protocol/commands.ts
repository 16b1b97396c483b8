import type { RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Position } from '../../log/position.js';
import type { Refusal } from '../../commands/sessions/outcomes.js';

/** A built-in command that does nothing. A client sends it for the `confirmed` of its request. */
export const CONFIRM = 'memoir.confirm';

/** A command in a request. It has a `sequence` if the request has a `client`, and otherwise an `id`. */
export interface WireCommand {
  /** An idempotency key that the caller chooses: a retry with the same id gets the stored outcome. */
  readonly id?: string;
  /** The number of the command in its client's queue. Numbers start at 1 and have no gaps. */
  readonly sequence?: number;
  readonly name: string;
  /** The version of the input; 1 by default. */
  readonly version?: number;
  /** The input as the caller wrote it, before any schema has validated or transformed it. */
  readonly input: unknown;
  /**
   * The time since the command was first sent, in ms. The server refuses a command that is older than its `retention`.
   */
  readonly age?: number;
}

/** The body of `POST commands`. */
export interface CommandsRequest {
  /** The random id of one queue of commands. */
  readonly client?: string;
  /**
   * The highest `sequence` whose outcome the client no longer needs. The server deletes the outcomes up to this number,
   * and never runs those commands again.
   */
  readonly confirmed?: number;
  /** The id of the user who issued the commands. If a different user is logged in, none of the commands runs. */
  readonly user?: string | number;
  /** For each command name, a digest of the client's input definition, which the server compares with its own. */
  readonly definitions?: Readonly<Record<string, string>>;
  readonly commands: readonly WireCommand[];
}

/** The outcome of one command: `accepted`, with the value that its handler returned, or `rejected`. */
export type CommandOutcome = (
  | { readonly status: 'accepted'; readonly value?: unknown }
  | ({ readonly status: 'rejected' } & Refusal)
) & {
  /**
   * The position of the command's batch, also if it is `repeated`. A retry gets a later position if no offset was
   * stored: for an outcome of memoir 0.14, and for a command in a queue that was accepted without a value.
   */
  readonly position: Position;
  /** True if this is the stored outcome of an earlier request. */
  readonly repeated?: true;
};

/**
 * The `data` of a rejection with the code `UniqueViolation`, if it has any: the fields of the key that is taken. Like
 * the result of a command, it has the names of the server's release, also for a client of another one.
 */
export type UniqueViolationData<S extends Tables = Tables> = {
  [N in keyof S]: { readonly table: N; readonly fields: readonly FieldOf<RowOf<S[N]>>[] };
}[keyof S & string];

type FieldOf<R> = unknown extends R ? string : R extends unknown ? keyof R & string : never;

/** The answer to `POST commands`: an outcome for each command, in order. */
export interface CommandsResponse {
  readonly outcomes: readonly CommandOutcome[];
}
