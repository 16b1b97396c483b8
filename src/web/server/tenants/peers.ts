import type { Hosting } from '../../../tenants/hosting.js';
import {
  ANSWER_MS,
  foreignAnswerError,
  isFromHandler,
  noAnswerError,
  problemIn,
  RETURNED_HEADERS,
} from '../forwarding/forwarded-answer.js';
import type { Reply } from '../http/exchange.js';
import { outputReply } from '../http/output-reply.js';
import { ProblemError } from '../http/problems.js';
import { NDJSON, SSE, streamReply, type StreamFormat } from '../reads/stream-formats.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import type { ServerParts } from '../route.js';
import { startBackgroundTimer } from '../timer.js';
import { MoveWatch } from './move-watch.js';
import { PeerCall, type PeerResponse } from './peer-call.js';
import { forwardingOf, peerRequest } from './peer-request.js';
import type { StorePrefix } from './store-prefix.js';
import { movedError } from './store-problems.js';

/** After a failure, an address gets no requests for this long, in ms. */
const AVOID_MS = 1000;

/** When the handler closes, an answer that is under way has this long to arrive, in ms. */
const CLOSING_MS = 5000;

/** Forwards requests to other processes, and avoids those that cannot be reached. */
export class Peers {
  readonly #parts: ServerParts;
  readonly #prefix: StorePrefix;
  readonly #moves: MoveWatch;

  constructor(hosting: Hosting, parts: ServerParts, prefix: StorePrefix) {
    this.#parts = parts;
    this.#prefix = prefix;
    this.#moves = new MoveWatch(hosting);
  }

  hasFailedLately(address: string): boolean {
    return this.#parts.forwardFailures.msSince(address) < Infinity;
  }

  /** Forwards a request. Returns undefined if it must be retried, although it may already have run. */
  async forward(address: string, context: RequestContext): Promise<Reply | undefined> {
    const { forwardFailures, originalHeads } = this.#parts;
    if (forwardFailures.msSince(address) < AVOID_MS) return undefined;
    let call: PeerCall | undefined;
    try {
      const url = new URL(address);
      const request = await peerRequest(context, url, this.#prefix, originalHeads);
      context.check();
      call = new PeerCall(url, request);
      const reply = await this.#receive(address, call, context);
      call = undefined;
      return reply === undefined || problemIn(reply)?.code === 'StoreClosed' ? undefined : reply;
    } catch (error) {
      context.check();
      if (error instanceof ProblemError) throw error;
      if (call === undefined || !(call.isCancelled || call.hasReusedConnection)) forwardFailures.add(address, error);
      return undefined;
    }
  }

  async #receive(address: string, call: PeerCall, context: RequestContext): Promise<Reply | undefined> {
    const forwarding = forwardingOf(context.incoming);
    const stopWatching = this.#moves.add(address, { name: context.storeName!, forwarding, onMove: call.cancel });
    const stopListening = context.onAbort(() => {
      // On shutdown, give the answer time to arrive: it may be the outcome of a command.
      if (this.#parts.draining.aborted) startBackgroundTimer(CLOSING_MS, call.cancel);
      else call.cancel();
    });
    // Also time out: a proxy in front of the owner may hang, while the owner is healthy and keeps its stores.
    const cancelTimer = startBackgroundTimer(ANSWER_MS, () => {
      this.#parts.forwardFailures.add(address, noAnswerError());
      call.cancel();
    });
    let isStream = false;
    try {
      const response = await call.response;
      if (!isFromHandler(response.statusCode!, response.headers)) {
        response.destroy();
        this.#parts.forwardFailures.add(address, foreignAnswerError(response.statusCode!));
        return undefined;
      }
      const format = streamFormatOf(response);
      if (format === undefined) return await readAnswer(response, context);
      isStream = true;
      context.onAbort(call.cancel);
      context.onAbort(stopWatching);
      return relayStream(response, format);
    } finally {
      cancelTimer();
      stopListening();
      if (!isStream) stopWatching();
    }
  }
}

/** Undefined unless the answer is a stream. */
function streamFormatOf({ statusCode, headers }: PeerResponse): StreamFormat | undefined {
  if (statusCode !== 200 || 'content-length' in headers) return undefined;
  return [NDJSON, SSE].find(({ type }) => headers['content-type']?.startsWith(type));
}

/** Passes a stream on, at the pace of the client. */
function relayStream(response: PeerResponse, format: StreamFormat): Reply {
  let lastTwo = '\n\n';
  async function* chunks(): AsyncIterable<Uint8Array> {
    try {
      for await (const chunk of response as AsyncIterable<Uint8Array>) {
        lastTwo = (lastTwo + String.fromCodePoint(...chunk.subarray(-2))).slice(-2);
        yield chunk;
      }
    } catch {
      throw movedError();
    }
  }
  const reply = streamReply(format, chunks());
  // The network can cut an event after its id, and an error message must not complete that event.
  return format === SSE ? { ...reply, lastChunk: (problem) => reply.lastChunk!(problem, lastTwo !== '\n\n') } : reply;
}

/** Buffers a whole answer, charged to the user, so that the request can be retried if the answer breaks off. */
async function readAnswer(response: PeerResponse, context: RequestContext): Promise<Reply> {
  const output = new Output(context.charge());
  try {
    for await (const text of response.setEncoding('utf8') as AsyncIterable<string>) output.write(text);
  } catch (error) {
    output.charge.release();
    throw error;
  }
  const { headers, body } = outputReply(output);
  const returned = Object.entries(response.headers).filter(([name]) => RETURNED_HEADERS.includes(name));
  return { status: response.statusCode!, headers: { ...headers, ...(Object.fromEntries(returned) as object) }, body };
}
