import type { Position } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import { toWire } from '../../protocol/wire-values.js';
import type { Incoming, Reply, ShortReply } from '../http/exchange.js';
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

/** How long an `EventSource` waits after an error without `retryAfter`. */
const RETRY_SECONDS = 3;

/**
 * A streamed answer. On failure, it ends with an error message, unless the last message was only partly sent: the
 * client would misread the two together. `no-transform` keeps proxies from buffering to compress.
 *
 * @param lastPosition for a last heartbeat, if a node ends the stream because it has halted or replaces its machine
 */
export function streamReply(
  { type, write }: StreamFormat,
  body: Exclude<Reply['body'], string>,
  lastPosition?: () => Position,
): Reply {
  const headers = { 'content-type': type, 'cache-control': 'no-store, no-transform' };
  const lastChunk: Reply['lastChunk'] = (problem, isWithinLine) => {
    if (isWithinLine) return undefined;
    const position = problem.code === 'LogRefused' ? lastPosition?.() : undefined;
    return (position === undefined ? '' : write({ type: 'heartbeat', position })) + write({ type: 'error', problem });
  };
  return { status: 200, headers, body, lastChunk };
}

/**
 * A temporary refusal for an `EventSource`; undefined for other problems and other clients. An `EventSource` gives up
 * at any status but 200, and connects again when a stream ends (HTML standard, section 9.2.3).
 */
export function eventSourceRetry(incoming: Incoming, problem: Problem): ShortReply | undefined {
  const isEventSource = incoming.head.method === 'GET' && incoming.header('accept') === SSE.type;
  if (!isEventSource || (problem.status !== 429 && problem.status < 500)) return undefined;
  // By section 9.2.6, the first event of a stream clears the last id unless it repeats it.
  const lastId = incoming.header('last-event-id');
  const id = lastId === undefined ? '' : `id: ${lastId}\n`;
  const retry = `retry: ${1000 * (problem.retryAfter ?? RETRY_SECONDS)}\n`;
  return {
    status: 200,
    headers: { 'content-type': SSE.type },
    body: retry + id + SSE.write({ type: 'error', problem }),
  };
}
