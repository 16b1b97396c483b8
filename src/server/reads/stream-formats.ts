import type { Position } from '../../entries/index.js';
import type { Problem } from '../../protocol/problem.js';
import { toWire } from '../../protocol/wire-values.js';
import type { Reply } from '../http/exchange.js';
import { positionToText } from './parameters.js';

export interface Message {
  readonly type: string;
  readonly position?: Position;
  readonly problem?: Problem;
}

/** How the messages of a stream are written. */
export interface StreamFormat {
  readonly type: string;
  readonly write: (message: Message) => string;
}

export const NDJSON: StreamFormat = {
  type: 'application/x-ndjson',
  write: (message) => `${JSON.stringify(toWire(message))}\n`,
};

/** Server-sent events, as in the HTML standard. On reconnecting, `EventSource` sends the last id as `Last-Event-ID`. */
export const SSE: StreamFormat = {
  type: 'text/event-stream',
  write: (message) =>
    `${message.position ? `id: ${positionToText(message.position)}\n` : ''}data: ${NDJSON.write(message)}\n`,
};

/** An answer that ends with an error message if it fails. `no-transform` keeps proxies from buffering to compress. */
export function streamReply({ type, write }: StreamFormat, body: Exclude<Reply['body'], string>): Reply {
  const headers = { 'content-type': type, 'cache-control': 'no-store, no-transform' };
  return { status: 200, headers, body, lastChunk: (problem) => write({ type: 'error', problem }) };
}
