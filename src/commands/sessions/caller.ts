import { sha256 } from '../../codecs/bytes/sha256.js';
import { MemoirError } from '../../platform/errors.js';

/** The logged-in user: plain data with an `id` and any other fields. Commands and access rules get the whole object. */
export interface User {
  readonly id: string | number;
}

/** Identifies a call of a command and its user. A handler gets the same values on the client and on the server. */
export interface Caller<U extends User = User> {
  readonly user: U;
  /** The id that the caller gave the command, or `<client>:<sequence>`. */
  readonly id: string;
  /**
   * Returns a new UUID on each call. The UUIDs are derived from the user and `id`, so the client and the server
   * generate the same ones, as long as the handler makes the same calls in both places.
   */
  readonly newId: () => string;
}

/** A place in a distributed trace, in the format of the headers of W3C Trace Context. It can be used as `meta`. */
export type TraceContext = { readonly traceparent: string; readonly tracestate?: string };

/** The id of a command in the queue of a client. */
export function sequenceId(client: string, sequence: number): string {
  return `${client}:${sequence}`;
}

/** The third argument of a handler, for one run. Outside a state machine, `index` and `term` are 0. */
export function callInfo<U extends User>(user: U, id: string, at: number, index = 0, term = 0) {
  let count = 0;
  // In JSON, no name equals a count, and no part of the list can run into the next.
  const derive = (key: string | number): string => uuidOf(JSON.stringify([String(user.id), id, key]));
  const newId = (): string => derive(count++);
  const idFor = (name: string): string => {
    if (typeof name === 'string') return derive(name);
    throw new MemoirError('OptionInvalid', `the name for idFor must be a string, got ${typeof name}`);
  };
  return { index, term, at, user, id, newId, idFor };
}

/**
 * A UUID of version 8 (RFC 9562, appendix B.2). Callers choose `id`, so the hash must be one for which they cannot find
 * an input that gives the id of somebody else's row.
 */
function uuidOf(name: string): string {
  const bytes = sha256(new TextEncoder().encode(name)).subarray(0, 16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x80;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
