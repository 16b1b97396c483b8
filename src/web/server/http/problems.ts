import { MemoirError, messageOf, type ErrorCode } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import { toWire } from '../../protocol/wire-values.js';
import type { Limits } from '../limits.js';
import { CLOSE_CONNECTION, type ShortReply } from './exchange.js';

/** The phrases of RFC 9110 and RFC 6585. */
const TITLES = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  406: 'Not Acceptable',
  408: 'Request Timeout',
  409: 'Conflict',
  410: 'Gone',
  413: 'Content Too Large',
  415: 'Unsupported Media Type',
  422: 'Unprocessable Content',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  503: 'Service Unavailable',
} as const;

export type ErrorStatus = keyof typeof TITLES;

/** A `detail` or a `path` can repeat text of the request, so it is cut to about this many characters. */
const TEXT_LENGTH_MAX = 1000;

/** An error whose details are all sent to the caller. For any other error, only the code is sent. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError';
  readonly problem: Problem;

  constructor(
    status: ErrorStatus,
    details: Omit<Problem, 'status' | 'title'>,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    const { code, detail, path } = details;
    super(shortened(detail ?? code));
    // Format the stack now. Until then, V8 retains each frame's `this`, which may be an oversized result.
    this.stack = String(this.stack);
    this.problem = {
      title: TITLES[status],
      status,
      ...details,
      ...(detail !== undefined && { detail: this.message }),
      ...(path !== undefined && { path: shortened(path) }),
    };
  }

  /** Sets the cause, which only callers in this process get. */
  causedBy(cause: unknown): this {
    this.cause = cause;
    return this;
  }
}

/** Shortens a text in the middle, since its end says what is wrong. Repairs split surrogates, which clients refuse. */
function shortened(text: string): string {
  const half = TEXT_LENGTH_MAX / 2;
  return (text.length > TEXT_LENGTH_MAX ? `${text.slice(0, half)}…${text.slice(-half)}` : text).toWellFormed();
}

/** @param path the field or parameter at fault; empty for the whole body */
export function badRequest(path: string, problem: string): ProblemError {
  const detail = `${path === '' ? 'the body' : path} ${problem}`;
  return new ProblemError(400, { code: 'OptionInvalid', reason: 'RequestInvalid', detail, path });
}

/** The error for an exceeded limit: 429 with `retryAfter` (in seconds) if waiting helps, otherwise 413. */
export function limitExceeded(limits: Limits, name: keyof Limits, retryAfter?: number): ProblemError {
  const details = limitDetails(limits, name);
  if (retryAfter === undefined) return new ProblemError(413, { code: 'BatchTooLarge', ...details });
  return new ProblemError(429, { code: 'PendingFull', ...details, retryAfter });
}

/** A timeout error: 408, which closes the connection, if the client is too slow; 503 if the server is. */
export function timedOut(status: 408 | 503, limits: Limits, name: keyof Limits): ProblemError {
  const details = { code: 'WaitAborted', ...limitDetails(limits, name), retryAfter: 1 };
  return new ProblemError(status, details, status === 408 ? CLOSE_CONNECTION : {});
}

function limitDetails(limits: Limits, name: keyof Limits) {
  const limit = { name, value: limits[name] };
  return { reason: 'LimitExceeded', detail: `the limit ${name} of ${limit.value} is exceeded`, limit } as const;
}

/** @param what a table, a field or the input of a command, by the client's name */
export function definitionsDiffer(what: string, path = what): ProblemError {
  const detail = `the client and the server define ${what} differently: reload the page, or update the older of them`;
  return new ProblemError(409, { code: 'SchemaIncompatible', reason: 'DefinitionsDiffer', detail, path });
}

/** The error that ends a stream whose unsent data may contain erased values. */
export function erasedError(): ProblemError {
  const detail = 'values were erased while a message was being sent: resume the stream';
  return new ProblemError(503, { code: 'Aborted', detail, retryAfter: 1 });
}

export function closedError(): ProblemError {
  return new ProblemError(503, { code: 'StoreClosed', detail: 'the server is closing', retryAfter: 1 });
}

const STATUSES: Partial<Record<ErrorCode, ErrorStatus>> = {
  OptionInvalid: 400,
  KeyInvalid: 400,
  RangeInvalid: 400,
  OffsetInvalid: 400,
  TokenInvalid: 400,
  FilterRefused: 400,
  RowNotFound: 404,
  OffsetInFuture: 409,
  OffsetCompacted: 410,
  LineageChanged: 410,
  Aborted: 503,
  ConsumerTooSlow: 503,
  HistoryFull: 503,
  LogRefused: 503,
  OutcomeUnknown: 503,
  PendingFull: 503,
  ProjectionStale: 503,
  StoreClosed: 503,
  WaitAborted: 503,
};

/** True if the past of a projection cannot be folded again, so that a retry would fail too. */
export function isNotRecomputable(error: unknown): boolean {
  return error instanceof MemoirError && error.reason === 'NotRecomputable';
}

export function notRecomputableError(path: string): ProblemError {
  const detail = 'a projection cannot be recomputed at that position: read a later one';
  return new ProblemError(410, { code: 'ProjectionStale', detail, path });
}

export function isStoreMissing(error: unknown): boolean {
  return error instanceof MemoirError && (error.code === 'StoreNotFound' || error.code === 'StoreDeleted');
}

/** What the caller is told about an error. */
export function problemOf(error: unknown): Problem {
  if (error instanceof ProblemError) return error.problem;
  if (isNotRecomputable(error)) return notRecomputableError('from').problem;
  // A callback such as `authenticate` has used a missing store, which the protocol reports as `OptionInvalid`.
  if (isStoreMissing(error)) return { title: TITLES[400], status: 400, code: 'OptionInvalid' };
  const code = error instanceof MemoirError ? error.code : 'Defect';
  const status = STATUSES[code] ?? 500;
  return { title: TITLES[status], status, code };
}

/** The error for a caller in this process. Unlike a client, that caller may learn the cause. */
export function errorOfProblem(
  { code, detail = code, path, status = 503 }: Pick<Problem, 'code' | 'detail' | 'path'> & Partial<Problem>,
  cause?: unknown,
): MemoirError {
  const isTemporary = status === 408 || status === 429 || status === 503;
  const fields = { ...(path !== undefined && { path }), ...(!isTemporary && { isRetryable: false }) };
  if (cause === undefined) return new MemoirError(code as ErrorCode, detail, fields);
  return new MemoirError(code as ErrorCode, `${detail}. The cause: ${messageOf(cause)}`, { ...fields, cause });
}

export function problemReply(problem: Problem, extra: Readonly<Record<string, string>> = {}): ShortReply {
  const headers: Record<string, string> = { 'content-type': 'application/problem+json', ...extra };
  if (problem.retryAfter !== undefined) headers['retry-after'] = String(problem.retryAfter);
  return { status: problem.status, headers, body: JSON.stringify(toWire(problem)) };
}
