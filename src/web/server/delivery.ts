// An answer on its way to the client.
//
// Invariants:
// - A request counts for `connectionsPerUser` until its delivery ends: the client has taken the whole answer, has gone,
//   or is cut off. The transport tells the first by `end`.
// - A chunk is unsent from when the transport takes it until it asks for the next one.
// - Unsent bytes count as memory of the user, and the client has `msWaitingPerConnection` to take them. An open stream
//   is exempt from both, because its client sets the pace. They apply from when it ends.
// - An answer that cannot be completed is cut off, so that no client takes a part for the whole.

import type { Chunk } from './http/exchange.js';
import { timedOut } from './http/problems.js';
import { SMALL_BYTES } from './http/request-body.js';
import type { RequestContext } from './request-context.js';
import type { Charge } from './resources/memory-account.js';
import type { ServerParts } from './route.js';
import { startBackgroundTimer } from './timer.js';

export class Delivery {
  /** Set by the transport: breaks off the answer in a way that the client notices. */
  cutOff: ((reason: unknown) => void) | undefined;
  readonly #parts: ServerParts;
  /** Undefined if the request was refused before it counted for a user. */
  #context: RequestContext | undefined;
  #isStreaming = false;
  #hasEnded = false;
  #unsentBytes = 0;
  #charge: Charge | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: ServerParts) {
    this.#parts = parts;
  }

  /** Counts the request for its user. @throws `ProblemError` if that exceeds a limit */
  admit(context: RequestContext): void {
    this.#parts.users.connect(context.userId);
    this.#context = context;
  }

  /** Makes the answer an open stream, until its request aborts. */
  setStreaming(context: RequestContext): void {
    this.#isStreaming = true;
    context.onAbort(() => {
      this.#isStreaming = false;
      this.wait(this.#unsentBytes);
    });
  }

  /** The next chunk of the body; undefined at its end. @throws (rejects) if the answer cannot be completed */
  async read(body: AsyncIterator<Chunk>): Promise<Chunk | undefined> {
    this.wait(0);
    const next = await body.next();
    if (next.done === true) return undefined;
    this.wait(next.value.length);
    return next.value;
  }

  /** Restarts the timeout for the client to read the unsent bytes, and charges them to the user. */
  wait(unsentBytes: number): void {
    this.#unsentBytes = unsentBytes;
    if (this.#isStreaming || this.#hasEnded) return;
    const { limits } = this.#parts;
    this.#cancelTimer?.();
    this.#cancelTimer = startBackgroundTimer(limits.msWaitingPerConnection, () =>
      this.fail(timedOut(408, limits, 'msWaitingPerConnection')),
    );
    this.#count(unsentBytes > SMALL_BYTES ? unsentBytes : 0);
  }

  /** Cuts the client off. */
  fail(reason: unknown): void {
    if (this.#hasEnded) return;
    this.#finish(reason);
    this.cutOff?.(reason);
  }

  /** Call when the client has taken the whole answer, or has gone. */
  end(): void {
    if (!this.#hasEnded) this.#finish(undefined);
  }

  #finish(reason: unknown): void {
    this.#hasEnded = true;
    this.#cancelTimer?.();
    this.#charge?.release();
    if (this.#context === undefined) return;
    this.#context.abort(reason);
    this.#parts.users.disconnect(this.#context.userId);
  }

  /** Charges unsent bytes to the user. Uses its own charge, since the request's are released when its work ends. */
  #count(bytes: number): void {
    if (this.#context === undefined || (bytes === 0 && this.#charge === undefined)) return;
    const { userId } = this.#context;
    try {
      this.#charge ??= this.#parts.memory.charge().share({ userId, abort: (reason) => this.fail(reason) });
      this.#charge.resize(bytes);
    } catch (refusal) {
      this.fail(refusal);
    }
  }
}
