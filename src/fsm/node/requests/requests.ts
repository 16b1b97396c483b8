// What members ask of the leader. A request and a response are encoded as entries are, with byte strings beside JSON.

import {
  MemoirError,
  messageOf,
  unlessAborted,
  type Abort,
  type ErrorCode,
  type ErrorFields,
} from '../../../core/facade.js';
import type { Acknowledgement, Report } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import { isRefusal, NO_ANSWER, NO_LEADER, noLeader, refused } from '../refusals.js';
import { decodeMessage, encodeMessage, type DeleteHistory, type SetPositions } from '../replication/messages.js';
import type { ForwardedCalls, HistoryRequests, Operation } from './request-types.js';

export type RequestHost = Pick<
  NodeState,
  | 'askAgain'
  | 'checkRunning'
  | 'closed'
  | 'consensus'
  | 'isConnected'
  | 'isLeader'
  | 'leader'
  | 'leaderChange'
  | 'respond'
>;

/** Each request, and its result. */
interface Requests extends HistoryRequests {
  readonly report: [Report, Acknowledgement];
  /** Returns the index of an entry that follows all that were committed before the request. */
  readonly read: [object, number];
  /** The inputs are the byte strings. Returns the answers that no entry has. */
  readonly calls: [ForwardedCalls, string];
  readonly 'delete-history': [Omit<DeleteHistory, 'kind'>, undefined];
  readonly positions: [Omit<SetPositions, 'kind'>, boolean];
  /** Returns the index of the entry that a caller must have applied to see the effect. */
  readonly operate: [Operation, number];
}

type Kind = keyof Requests;
export type AnyRequest = { [K in Kind]: Requests[K][0] & { readonly kind: K } }[Kind];

export interface Reply {
  readonly result?: unknown;
  readonly error?: SentError;
}

export interface SentError extends Pick<ErrorFields, 'reason' | 'projection' | 'isRetryable'> {
  readonly code: ErrorCode;
  readonly message: string;
}

/** The pause before a refused request is sent again, in ms. */
const RETRY_MS = 50;

export function sentError(error: unknown, code: ErrorCode): SentError {
  const { reason, projection, isRetryable } = error instanceof MemoirError ? error : ({} as ErrorFields);
  const fields = { ...(reason && { reason }), ...(projection && { projection }), ...(isRetryable && { isRetryable }) };
  return { code, message: messageOf(error), ...fields };
}

export function receivedError({ code, message, ...fields }: SentError): MemoirError {
  return new MemoirError(code, message, fields);
}

/** Sends a request until a leader acts on it. @param what begins the message of a refusal */
export async function insist<K extends Kind>(
  host: RequestHost,
  deadline: Abort,
  what: string,
  kind: K,
  request: Requests[K][0],
): Promise<Requests[K][1]> {
  for (;;) {
    host.checkRunning();
    const pause = host.askAgain.fromNow();
    try {
      const late = () => new MemoirError('OutcomeUnknown', NO_ANSWER);
      return await unlessAborted(askLeader(host, kind, request), deadline, late);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      await pause(deadline, RETRY_MS);
      if (deadline.aborted) throw noLeader(what, error);
    }
  }
}

/**
 * Sends a request once.
 *
 * @throws (rejects) `LogRefused` if the leader has certainly not acted on it; another error if it may have
 */
export async function askLeader<K extends Kind>(
  host: RequestHost,
  kind: K,
  request: Requests[K][0],
  strings?: readonly Uint8Array[],
): Promise<Requests[K][1]> {
  const { leader, leaderChange, consensus, isLeader } = host;
  if (leader === undefined || !host.isConnected) throw refused(NO_LEADER);
  const bytes = encodeMessage({ ...request, kind }, strings);
  const sent = isLeader ? host.respond(bytes) : consensus.requestLeader(bytes).catch(throwAsOwn);
  // A library may never answer a request to a leader that is gone. Calls end at the next claim, but they may have
  // reached the new leader under its own claim, and then only its response has their refusal.
  const ended = kind === 'calls' ? host.closed : leaderChange;
  const response = await unlessAborted(sent, ended, () => new MemoirError('OutcomeUnknown', NO_ANSWER));
  const { message, strings: returned } = decodeMessage<Reply>(response);
  if (message.error !== undefined) throw receivedError(message.error);
  return (returned[0] ?? message.result) as Requests[K][1];
}

/** A consensus library can throw anything. */
function throwAsOwn(cause: unknown): never {
  if (cause instanceof MemoirError) throw cause;
  throw new MemoirError(isRefusal(cause) ? 'LogRefused' : 'OutcomeUnknown', messageOf(cause), { cause });
}
