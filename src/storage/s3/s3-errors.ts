// What the errors of the AWS client mean. A user's client can come from another copy of the package, so these functions
// read fields, and do not compare classes.
import { messageOf } from '../../platform/error-message.js';

interface ClientError {
  readonly name?: string;
  readonly syscall?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
}

/** The bucket, the endpoint or the region is wrong. */
const WRONG_ADDRESS = ['NoSuchBucket', 'InvalidBucketName', 'PermanentRedirect', 'AuthorizationHeaderMalformed'];

/** Errors that only new credentials can fix. Other denials can also be fixed by changing the access policy. */
const WRONG_CREDENTIALS = ['ExpiredToken', 'InvalidToken', 'SignatureDoesNotMatch'];

/** The system calls that precede the sending of a request. */
const CONNECTING = ['getaddrinfo', 'connect'];

export const statusOf = (error: unknown): number | undefined =>
  (error as ClientError | undefined)?.$metadata?.httpStatusCode;

const nameOf = (error: unknown): string => (error as ClientError | undefined)?.name ?? '';

/** Checks the name, not the status: a missing bucket is also a 404, and without list access a missing key is a 403. */
export const isMissingKey = (error: unknown): boolean => nameOf(error) === 'NoSuchKey';

/** See https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html */
export function isFailedCondition(error: unknown): boolean {
  return statusOf(error) === 412 || isMissingKey(error);
}

/**
 * A 409 says that another write to the key was under way, and asks for a retry: see `IfMatch` of `PutObjectRequest` in
 * @aws-sdk/client-s3. That write may be an earlier attempt of the same call, and may still succeed or fail.
 */
export const isConcurrentWrite = (error: unknown): boolean => statusOf(error) === 409;

/** True if an attempt has certainly written nothing: the server has rejected it, or there was no connection. */
export function isRejected(error: unknown): boolean {
  const status = statusOf(error);
  if (status !== undefined) return (status >= 300 && status < 500 && !isConcurrentWrite(error)) || status === 501;
  // Node reports an AggregateError if it has tried several addresses of a host.
  const causes = error instanceof AggregateError ? (error.errors as unknown[]) : [error];
  return causes.every((cause) => CONNECTING.includes((cause as ClientError | undefined)?.syscall ?? ''));
}

export function isDenied(error: unknown): boolean {
  return statusOf(error) === 401 || statusOf(error) === 403 || WRONG_CREDENTIALS.includes(nameOf(error));
}

/** @param hasFixedKeys true if the credentials cannot change while the process runs */
export function isPermanent(error: unknown, hasFixedKeys: boolean): boolean {
  if (WRONG_CREDENTIALS.includes(nameOf(error))) return hasFixedKeys;
  return WRONG_ADDRESS.includes(nameOf(error)) || statusOf(error) === 501;
}

export function describeFailure(error: unknown): string {
  const message = messageOf(error).replace(/\.$/, '');
  return statusOf(error) === undefined ? message : `${message} (${statusOf(error)} ${nameOf(error)})`;
}
