import { setMaxListeners } from 'node:events';

import { connect, errors, type NatsConnection, type NodeConnectionOptions } from '@nats-io/transport-node';

import { unlessAborted } from '../../platform/async/abort.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { isLockedOut, NoAnswer, NotConnected } from './nats-errors.js';

/** How long a request waits for its answer. */
export interface AnswerLimits {
  /** The time that the servers get, in ms. */
  readonly limitMs: number;
  /** The deadline for waiting beyond `limitMs` on a slow network, by `platform.elapsed`. */
  readonly endsAt: number;
}

/** Options of the library's `connect`. */
type LinkOptions = NodeConnectionOptions & { readonly servers: string[]; readonly timeout: number };

const PING_MS = 1_000;
/** A connection is replaced after this many pings without a pong or a message: its server may be paused. */
const SILENT_PINGS = 2;
/**
 * The limit of silent pings doubles with each replacement, in case a large message needs longer. It is reset after this
 * many good pings.
 */
const SILENT_PINGS_MAX = 32;
const GOOD_PINGS = 60;
/** The wait between attempts to reconnect, and the random time that is added to it, in ms. */
const RECONNECT_MS = 50;
const JITTER_MS = 100;

/**
 * A connection to NATS that tells a slow network from a server that does not answer. Everything that a server sends
 * arrives in order, so an answer or a pong can be queued behind megabytes of other messages.
 */
export class NatsLink {
  readonly #options: LinkOptions;
  readonly #warn: (warning: MemoirError) => void;
  readonly #closing = new AbortController();
  #connection: NatsConnection;
  /** Aborts when the connection is lost. */
  #losing = newLosing();
  /** Why there is no connection, if that is known. */
  #failure: Error | undefined;
  /** The numbers of requests that were sent, and that have ended. */
  #sent = 0;
  #ended = 0;
  /** How long the slowest of the latest answers took, in ms. */
  #answerMs = 0;

  private constructor(connection: NatsConnection, options: LinkOptions, warn: (warning: MemoirError) => void) {
    this.#connection = connection;
    this.#options = options;
    this.#warn = warn;
    void this.#observe(connection);
    void this.#watch();
  }

  /** @throws (rejects) errors of the library */
  static async connect(options: LinkOptions, warn: (warning: MemoirError) => void): Promise<NatsLink> {
    return new NatsLink(await dial(options), options, warn);
  }

  /** The connection is replaced if the library cannot reconnect, which closes its subscriptions. */
  get connection(): NatsConnection {
    return this.#connection;
  }

  get answerMs(): number {
    return this.#answerMs;
  }

  /** Aborts when the present connection is lost. */
  get lost(): AbortSignal {
    return this.#losing.signal;
  }

  /** Sends a request once. @throws (rejects) `NotConnected`, `NoAnswer`, and errors of the library */
  async request<A>(send: () => Promise<A>, limits: AnswerLimits): Promise<A> {
    const { lost } = this;
    if (lost.aborted && this.#options.reconnect === false) throw new errors.ClosedConnectionError();
    if (lost.aborted && isLockedOut(this.#failure)) throw this.#failure!;
    if (lost.aborted) throw new NotConnected(this.#failure ? messageOf(this.#failure) : 'there is no connection');
    const earlier = this.#sent++;
    const answer = unlessAborted(this.#timed(send), lost, () => new NoAnswer('the connection was lost'));
    for (;;) {
      const ended = this.#ended;
      if (await this.#arrives(answer, limits)) return answer;
      // Keep waiting while earlier requests finish: this one may be queued behind them, as on a leaf node's link.
      if (this.#ended === ended || ended >= earlier) throw new NoAnswer('no answer');
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#connection.close();
  }

  /** Sends a request and measures its latency. Late responses count too, so that later requests get more time. */
  async #timed<A>(send: () => Promise<A>): Promise<A> {
    const sentAt = platform.elapsed();
    try {
      const answer = await send();
      this.#answerMs = Math.max(platform.elapsed() - sentAt, this.#answerMs / 2);
      return answer;
    } finally {
      this.#ended++;
    }
  }

  /** Whether the response arrives within `limitMs`, or else before the pong to a ping sent at that timeout. */
  async #arrives(answer: Promise<unknown>, { limitMs, endsAt }: AnswerLimits): Promise<boolean> {
    if (await settlesWithin(limitMs, answer)) return true;
    const remainingMs = Math.min(endsAt - platform.elapsed(), SILENT_PINGS_MAX * PING_MS);
    await settlesWithin(Math.max(0, remainingMs), Promise.race([answer, this.#connection.flush()]));
    return settlesWithin(0, answer);
  }

  async #observe(connection: NatsConnection): Promise<void> {
    for await (const status of connection.status()) {
      if (connection !== this.#connection) continue;
      if (status.type === 'disconnect' || status.type === 'close') this.#losing.abort();
      if (status.type === 'reconnect') this.#use(connection);
      // Skip permission errors, which the library already passes to the affected request or subscription.
      if (status.type !== 'error' || status.error instanceof errors.PermissionViolationError) continue;
      const { error: cause } = status;
      this.#warn(new MemoirError('LogRefused', `NATS reports an error: ${messageOf(cause)}`, { cause }));
    }
  }

  #use(connection: NatsConnection): void {
    this.#connection = connection;
    this.#losing = newLosing();
    this.#failure = undefined;
  }

  /** Pings the server, and reconnects if it is silent. Unlike with the library's pings, any message is a reply. */
  async #watch(): Promise<void> {
    const { pingInterval = PING_MS, maxPingOut = SILENT_PINGS } = this.#options;
    let limit = maxPingOut;
    let silent = 0;
    let good = 0;
    let pongs = 0;
    for (;;) {
      const { connection, lost } = this;
      const wasLost = lost.aborted;
      const received = (): number => pongs + connection.stats().inMsgs;
      const before = received();
      // The ping rejects if the connection is lost.
      if (!wasLost)
        connection.flush().then(
          () => pongs++,
          () => undefined,
        );
      await platform.wait(pingInterval, this.#closing.signal);
      if (this.#closing.signal.aborted || (wasLost && this.#options.reconnect === false)) return;
      if (wasLost && this.lost === lost) await this.#replace();
      [silent, good] = lost.aborted || received() > before ? [0, good + 1] : [silent + 1, 0];
      if (good >= GOOD_PINGS) limit = maxPingOut;
      if (silent < limit) continue;
      limit = Math.max(maxPingOut, Math.min(2 * limit, SILENT_PINGS_MAX));
      silent = 0;
      await connection.reconnect().catch(() => undefined); // it rejects if it is closed
    }
  }

  /** Opens a new connection. The library's reconnect hides its errors, and stops after two authentication failures. */
  async #replace(): Promise<void> {
    try {
      const old = this.#connection;
      const fresh = await dial(this.#options);
      if (this.#closing.signal.aborted || !this.lost.aborted) return await fresh.close();
      this.#use(fresh);
      void this.#observe(fresh);
      await old.close();
    } catch (error) {
      if (this.lost.aborted) this.#failure = error as Error;
    }
  }
}

async function dial(given: LinkOptions): Promise<NatsConnection> {
  const { pingInterval: _, ...options } = given;
  const { servers, timeout, reconnectTimeWait = RECONNECT_MS, reconnectJitter = JITTER_MS } = options;
  let endsAt = options.waitOnFirstConnect === true ? Infinity : platform.elapsed() + timeout * (servers.length + 1);
  // Enforce the timeout before each attempt: the library retries forever if servers advertise each other and hang up.
  const reconnectDelayHandler = (): number => {
    if (platform.elapsed() > endsAt) throw new errors.TimeoutError();
    return options.reconnectDelayHandler?.() ?? reconnectTimeWait + Math.random() * reconnectJitter;
  };
  const connection = await connect({ ...options, reconnectDelayHandler, maxReconnectAttempts: -1 });
  endsAt = Infinity;
  return connection;
}

function newLosing(): AbortController {
  const losing = new AbortController();
  setMaxListeners(0, losing.signal); // one for each request
  return losing;
}
