import { platform } from '../../entries/internal.js';
import type { Hosting } from '../../stores/hosting.js';
import type { Reply } from '../http/exchange.js';
import { ProblemError } from '../http/problems.js';
import { PeerCall } from './peer-call.js';
import type { RequestContext } from '../request-context.js';
import type { ServerParts } from '../route.js';
import { startBackgroundTimer } from '../timer.js';
import { MoveWatch } from './move-watch.js';
import { isFromClosing, readAnswer, relayStream, streamFormatOf } from './peer-reply.js';
import { forwardingOf, HOPS, peerRequest } from './peer-request.js';
import type { StorePrefix } from './store-prefix.js';

/** After a failure, an address gets no requests for this long, in ms. */
const AVOID_MS = 1000;

/** A failure is remembered for this long, in ms. Further ones of the address are not reported meanwhile. */
const REMEMBER_MS = 30_000;

/** When the handler closes, an answer that is under way has this long to arrive, in ms. */
const CLOSING_MS = 5000;

/** Forwards requests to other processes, and remembers which of them cannot be reached. */
export class Peers {
  readonly #parts: ServerParts;
  readonly #prefix: StorePrefix;
  readonly #moves: MoveWatch;
  /** By address, the time of the last failure. */
  readonly #failures = new Map<string, number>();

  constructor(hosting: Hosting, parts: ServerParts, prefix: StorePrefix) {
    this.#parts = parts;
    this.#prefix = prefix;
    this.#moves = new MoveWatch(hosting);
  }

  hasFailedLately(address: string): boolean {
    return this.#failures.has(address);
  }

  /** Undefined if the request must be tried again. It may have run. */
  async forward(address: string, context: RequestContext): Promise<Reply | undefined> {
    if (platform.elapsed() - (this.#failures.get(address) ?? -Infinity) < AVOID_MS) return undefined;
    let call: PeerCall | undefined;
    try {
      const url = new URL(address);
      const request = await peerRequest(context, url, this.#prefix);
      context.check();
      call = new PeerCall(url, request);
      const reply = await this.#receive(address, call, context);
      call = undefined;
      return reply === undefined || isFromClosing(reply) ? undefined : reply;
    } catch (error) {
      context.check();
      if (error instanceof ProblemError) throw error;
      if (call === undefined || !(call.isCancelled || call.hasReusedConnection)) this.#noteFailure(address, error);
      return undefined;
    }
  }

  async #receive(address: string, call: PeerCall, context: RequestContext): Promise<Reply | undefined> {
    const forwarding = forwardingOf(context.incoming);
    const stopWatching = this.#moves.add(address, { name: context.storeName!, forwarding, onMove: call.cancel });
    const stopListening = context.onAbort(() => {
      // The answer may be the outcome of a command.
      if (this.#parts.closed.aborted) startBackgroundTimer(CLOSING_MS, call.cancel);
      else call.cancel();
    });
    let isStream = false;
    try {
      const response = await call.response;
      if (!(HOPS in response.headers)) {
        response.destroy();
        this.#noteFailure(address, new Error(`the answer ${response.statusCode} is not from a handler of memoir`));
        return undefined;
      }
      const format = streamFormatOf(response);
      if (format === undefined) return await readAnswer(response, context);
      isStream = true;
      context.onAbort(call.cancel);
      context.onAbort(stopWatching);
      return relayStream(response, format);
    } finally {
      stopListening();
      if (!isStream) stopWatching();
    }
  }

  #noteFailure(address: string, cause: unknown): void {
    if (!this.#failures.has(address)) {
      startBackgroundTimer(REMEMBER_MS, () => this.#failures.delete(address));
      const advice = 'that process has stopped, or the address is not the URL at which its handler is mounted';
      const message = `requests cannot be forwarded to ${address}: ${advice}`;
      this.#parts.onError(new Error(message, { cause }));
    }
    this.#failures.set(address, platform.elapsed());
  }
}
