import { MemoirError } from '../../platform/errors.js';
import { GrpcError, NotConnected } from './grpc-client.js';

// What etcd's errors mean. Their texts are stable, and some of their codes are not:
// https://github.com/etcd-io/etcd/blob/main/api/v3rpc/rpctypes/error.go

// https://github.com/grpc/grpc/blob/master/doc/statuscodes.md
const RESOURCE_EXHAUSTED = 8;
/**
 * Invalid argument, not found, already exists, permission denied, failed precondition, out of range, unimplemented,
 * data loss, unauthenticated.
 */
const FINAL_CODES = [3, 5, 6, 7, 9, 11, 12, 15, 16];

/**
 * Errors after which another node may accept the request. Since etcd 3.6, learners and starting nodes return gRPC code
 * 9 instead of 14. Clients with certificates get "auth store is old" from a node that lags behind a change of users.
 */
const WRONG_NODE = /not supported for learner|not capable|not leader|auth store is old/;
/** A token has expired, or users have changed since it was given. */
const SIGNED_OUT = /invalid auth token|auth store is old|user name is empty/;
const DENIED = /permission denied/;
const FULL = /space exceeded/;

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/authentication failed/, 'check username and password'],
  [/user name is empty/, 'etcd has authentication enabled, so give a username and a password'],
  [DENIED, 'the user needs readwrite on the keys that start with the name of the log and a colon'],
  [/corrupt cluster/, 'replace the damaged node, and disarm the alarm (etcdctl alarm list, alarm disarm)'],
];

/** The error for the caller, if a retry cannot succeed. `bytes` is the size of the request. */
export function refusalOf(cause: GrpcError, bytes: number): MemoirError | undefined {
  const { code, message } = cause;
  if (FULL.test(message)) {
    // https://etcd.io/docs/v3.4/op-guide/maintenance/#space-quota
    const advice =
      'remove old blocks, compact the history, defragment each node and disarm the alarm ' +
      '(etcdctl compact, defrag, alarm disarm), or raise --quota-backend-bytes';
    return new MemoirError('LogRefused', `the database of etcd is full: ${advice}`, { cause });
  }
  if (/too large|larger than max/.test(message))
    return new MemoirError(
      'LogRefused',
      `a request of ${bytes} bytes is too large for etcd (${message}): raise its --max-request-bytes`,
      { actual: bytes, cause },
    );
  if (!FINAL_CODES.includes(code) || WRONG_NODE.test(message)) return undefined;
  const advice = ADVICE.find(([text]) => text.test(message))?.[1];
  const detail = advice === undefined ? message : `${message}; ${advice}`;
  return new MemoirError('LogRefused', `etcd refused a request: ${detail}`, { cause });
}

/** Whether etcd may have executed a failed attempt, or may still execute it. */
export function mayBeExecuted(failure: unknown): boolean {
  if (!(failure instanceof GrpcError)) return !(failure instanceof NotConnected);
  const { code, message } = failure;
  return (
    code !== RESOURCE_EXHAUSTED && !FINAL_CODES.includes(code) && !WRONG_NODE.test(message) && !isSignedOut(failure)
  );
}

export function isSignedOut(failure: unknown): boolean {
  return failure instanceof GrpcError && SIGNED_OUT.test(failure.message);
}

export function isDenied(refusal: unknown): boolean {
  return hasAnswer(refusal, DENIED);
}

export function isFull(refusal: unknown): boolean {
  return hasAnswer(refusal, FULL);
}

export function isCompacted(refusal: unknown): boolean {
  return hasAnswer(refusal, /revision has been compacted/);
}

function hasAnswer(refusal: unknown, text: RegExp): boolean {
  return refusal instanceof MemoirError && refusal.cause instanceof GrpcError && text.test(refusal.cause.message);
}
