import type { ProblemReason } from '../../commands/sessions/outcomes.js';

/** The body of every error response: problem details as in RFC 9457, with additional members. */
export interface Problem {
  /** The HTTP reason phrase, such as `Not Found`. The member `type` is omitted, which means `about:blank`. */
  readonly title: string;
  /** The HTTP status code. */
  readonly status: number;
  /** An `ErrorCode`, the code of a `Rejection`, or `CommandFailed`. */
  readonly code: string;
  readonly reason?: ProblemReason;
  /** A human-readable explanation of what happened and what to do. */
  readonly detail?: string;
  /** The field at fault, for example `commands.2.name`. */
  readonly path?: string;
  /** The name and the value of the limit that was exceeded. */
  readonly limit?: { readonly name: string; readonly value: number };
  /** How long to wait before retrying the request, in seconds. */
  readonly retryAfter?: number;
  /** The address of the process that accepts commands. */
  readonly writer?: string;
  /** The data of a `Rejection`; for `DefinitionsNeeded`, the names of the tables. */
  readonly data?: unknown;
  /** The `userMessage` of a `Rejection`. */
  readonly userMessage?: string;
}
