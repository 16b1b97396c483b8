import type { Problem } from '../../protocol/problem.js';
import { toWire } from '../../protocol/wire-values.js';

// Transport-independent requests and answers. In Node, creating a `Request` and a `Response` takes longer than running
// a command, so the adapter for node:http uses these types directly.

/** The method, URL and headers of a request. A standard `Request` satisfies this type. */
export interface RequestHead {
  readonly method: string;
  readonly url: string;
  readonly headers: Headers;
}

/** A body that the host has read and parsed before it called the handler. */
export interface ParsedBody {
  readonly parsed: unknown;
}

/** Which options the caller of `run` has passed. */
export interface DirectCall {
  readonly hasId: boolean;
  readonly hasRequest: boolean;
}

export interface Incoming {
  /** Set if the program itself runs a command. */
  readonly direct?: DirectCall;
  readonly head: RequestHead;
  /** What the host has passed along with the request. */
  readonly source: unknown;
  /** The path and the query string, without the part that the host has removed for mounting. */
  readonly target: string;
  /** @param name in lower case */
  header(name: string): string | undefined;
  /** Passes the chunks of the body to `take`, until it ends or `take` returns false. A parsed body has no chunks. */
  readBody(take: (chunk: Uint8Array) => boolean): Promise<ParsedBody | undefined>;
  /** Calls the listener if the client goes away before the end of the answer, or has done so. */
  onDisconnect(listener: () => void): void;
}

export type Chunk = string | Uint8Array;

/** What a route answers. */
export interface Reply {
  readonly status: number;
  /** With names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** For a stream, the next chunk is read only when the connection has room for it. */
  readonly body: string | AsyncIterable<Chunk>;
  /**
   * Formats the last chunk of a stream that ends by an error, the end of its login, or the closing of the server.
   *
   * @param isWithinLine true if the chunk before it did not end with a line feed
   */
  readonly lastChunk?: (problem: Problem, isWithinLine: boolean) => Chunk | undefined;
}

/** A reply whose body is a text. */
export type ShortReply = Reply & { readonly body: string };

export const JSON_HEADERS = { 'content-type': 'application/json' };

export const CLOSE_CONNECTION = { connection: 'close' };

/** An answer with plain data. */
export function jsonReply(value: unknown): Reply {
  return { status: 200, headers: JSON_HEADERS, body: JSON.stringify(toWire(value)) };
}
