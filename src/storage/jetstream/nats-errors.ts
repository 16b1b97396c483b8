import { JetStreamApiError } from '@nats-io/jetstream';
import { errors } from '@nats-io/transport-node';

import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

// What the errors of NATS mean: https://github.com/nats-io/nats-server/blob/main/server/errors.json

export const NO_STREAM = 10_059;
export const NOT_ENABLED_FOR_ACCOUNT = 10_039;
/** Newer servers return 10164 for a replicated stream while another message is being stored. */
export const WRONG_LAST_SEQUENCE = [10_071, 10_164];
/** Since 2.11, if the queue of a stream is full (`max_buffered_msgs`). The message was dropped. */
const TOO_MANY_REQUESTS = 429;
/** Errors for requests that were refused before replication: no leader, not the leader, or a server limit. */
const NOT_PROPOSED = [10_008, 10_009, 10_023, NOT_ENABLED_FOR_ACCOUNT];
const STORE_FAILED = 10_077;
const PURGE_FAILED = 10_110;
/** Limits of the account, the server, its memory, its disk and the stream. */
const FULL = [10_002, 10_023, 10_028, 10_047, STORE_FAILED];
const NOT_CLUSTERED = 10_074;
/** An invalid configuration, limits, and too many subjects: their status is 500, but they are permanent. */
const LASTING = [10_052, 10_053, NOT_CLUSTERED, 10_117];

const FEWER_REPLICAS = 'start enough servers with space for the stream, or give jetstreamLog replicas: 1';
const ADVICE: Readonly<Record<number, string>> = {
  10_005: FEWER_REPLICAS,
  10_027: 'a log has two streams, so raise max_streams of the account',
  10_054: 'raise max_msg_size of the stream',
  [NO_STREAM]: 'it was deleted while the log was open',
  [NOT_CLUSTERED]: FEWER_REPLICAS,
  [PURGE_FAILED]: 'old blocks and values cannot be removed from a stream with deny_purge',
  10_113: 'give jetstreamLog streamBytesMax',
  10_122: 'lower streamBytesMax',
};

/** The request was not sent. */
export class NotConnected extends Error {}

export class NoAnswer extends Error {}

/** The library wraps some errors. */
export function unwrapped(error: Error): Error {
  const { cause } = error;
  const isWrapped = error.name === 'JetStreamNotEnabled' || error instanceof errors.RequestError;
  return isWrapped && cause instanceof Error ? unwrapped(cause) : error;
}

/** The code of JetStream in an error, or in its cause. */
export function codeOf(error: unknown): number | undefined {
  if (error instanceof JetStreamApiError) return error.code;
  return error instanceof Error ? codeOf(error.cause) : undefined;
}

export function isFull(error: unknown): boolean {
  return FULL.includes(codeOf(error) ?? 0);
}

export function isOverloaded(error: Error): boolean {
  return error instanceof JetStreamApiError && error.status === TOO_MANY_REQUESTS;
}

/** Whether the servers do not accept the credentials. */
export function isLockedOut(error: Error | undefined): boolean {
  return error instanceof errors.AuthorizationError && !/timeout/i.test(error.message);
}

/** Whether the servers may have executed a failed request, or may still execute it. */
export function mayBeExecuted(error: Error): boolean {
  if (error instanceof JetStreamApiError) {
    // A stream limit is a definite refusal, since all replicas apply it. A full disk may affect only some.
    const isLimit = error.code === STORE_FAILED && error.message.startsWith('maximum');
    return !isLimit && error.status >= 500 && !NOT_PROPOSED.includes(error.code);
  }
  // A denied subscription means that the request was sent, and only its reply was blocked.
  if (error instanceof errors.PermissionViolationError) return error.operation === 'subscription';
  return !(error instanceof errors.NoRespondersError || error instanceof NotConnected || isFinal(error));
}

/** The error for the caller, if there is no point in repeating a request. */
export function refusalOf(cause: Error): MemoirError | undefined {
  if (isFull(cause)) {
    const advice = 'remove old blocks, or raise the limits of its stream, its account or the servers';
    return new MemoirError('LogRefused', `JetStream has no space left (${cause.message}): ${advice}`, { cause });
  }
  if (!isFinal(cause)) return undefined;
  const advice = isLockedOut(cause) ? 'check the credentials in connection' : ADVICE[codeOf(cause) ?? 0];
  const detail = advice === undefined ? cause.message : `${cause.message}; ${advice}`;
  return new MemoirError('LogRefused', `NATS refused a request: ${detail}`, { cause });
}

/** The error for a request that was repeated until its time limit. */
export function timeoutOf(cause: Error, servers: readonly string[], timeoutMs: number): MemoirError {
  const what = `JetStream did not answer within ${timeoutMs} ms at ${servers.join(', ')} (${messageOf(cause)})`;
  return new MemoirError('LogRefused', `${what}: ${adviceAfterTimeout(cause)}`, { cause });
}

function adviceAfterTimeout(cause: Error): string {
  if (isOverloaded(cause)) return 'the stream is overloaded; see max_buffered_msgs and max_buffered_size';
  if (cause instanceof errors.NoRespondersError)
    return 'check that JetStream is enabled, that domain or apiPrefix is right, and that most of its servers run';
  // If a server closes the connection at once, the library reports a timeout or the socket's error, not the reason.
  const isClosedByServer = 'code' in cause && (cause.code === 'EPIPE' || cause.code === 'ECONNRESET');
  if (cause instanceof errors.TimeoutError || isClosedByServer)
    return 'check the network, and max_connections of the servers';
  return 'check that most of its servers run and have space';
}

function isFinal(error: Error): boolean {
  if (error instanceof JetStreamApiError) {
    if (error.code === PURGE_FAILED) return error.message.includes('not permitted');
    return (error.status < 500 && !isOverloaded(error)) || LASTING.includes(error.code);
  }
  return (
    isLockedOut(error) ||
    error instanceof errors.InvalidArgumentError ||
    error instanceof errors.PermissionViolationError ||
    error instanceof errors.ClosedConnectionError
  );
}
