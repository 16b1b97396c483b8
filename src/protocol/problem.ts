/** Why a server has refused a request, where the code alone does not say it. */
export type ProblemReason =
  | 'RequestInvalid'
  | 'NotFound'
  | 'MethodNotAllowed'
  | 'MediaTypeUnsupported'
  | 'Unauthenticated'
  | 'LoginExpired'
  | 'UserChanged'
  | 'Forbidden'
  | 'CrossSite'
  | 'LimitExceeded'
  | 'CommandUnknown'
  | 'ClientTooOld'
  | 'ClientTooNew'
  | 'DefinitionsNeeded'
  | 'DefinitionsDiffer'
  | 'OutOfOrder'
  | 'IdReused'
  | 'CommandExpired'
  | 'ReadOnly'
  | 'NotWriter';

/** The body of every answer that reports an error: problem details as in RFC 9457, with memoir's members. */
export interface Problem {
  /** The phrase of the status. There is no `type`, which means `about:blank`. */
  readonly title: string;
  readonly status: number;
  /** An `ErrorCode`, the code of a `Rejection`, or `CommandFailed`. */
  readonly code: string;
  readonly reason?: ProblemReason;
  /** What happened and what to do, for people. */
  readonly detail?: string;
  /** The field at fault, for example `commands.2.name`. */
  readonly path?: string;
  /** The name and the value of the limit that was exceeded. */
  readonly limit?: { readonly name: string; readonly value: number };
  /** The seconds after which the request can be repeated. */
  readonly retryAfter?: number;
  /** The address of the process that accepts commands. */
  readonly writer?: string;
  /** The data of a `Rejection`; for `DefinitionsNeeded`, the names of the tables. */
  readonly data?: unknown;
}
