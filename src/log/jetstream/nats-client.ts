import { setMaxListeners } from 'node:events';

import {
  jetstream,
  JetStreamApiError,
  jetstreamManager,
  type JetStreamClient,
  type JetStreamManager,
} from '@nats-io/jetstream';
import { connect, errors, type NatsConnection, type NodeConnectionOptions } from '@nats-io/transport-node';

import { onAbort } from '../../platform/abort.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';

/** How to reach NATS. */
export interface NatsOptions {
  /** The servers, e.g. `nats://10.0.0.1:4222`. If one does not answer, the next is used. */
  readonly servers: readonly string[];
  /** Further options of `connect` in `@nats-io/transport-node`: `user`, `pass`, `token`, `tls`, `authenticator` … */
  readonly connection?: Omit<NodeConnectionOptions, 'servers'>;
  /** How long a request is repeated before it is given up, in milliseconds; 30,000 by default. */
  readonly timeoutMs?: number;
}

/** A request that is repeated until it is answered. */
export interface NatsCall {
  /** Ends the call when it aborts. */
  readonly signal: AbortSignal;
  /** When it is given up, by `platform.elapsed`; never if absent. */
  readonly endsAt?: number;
  /** Set if an attempt was not answered, and may have been executed or still be. */
  isUncertain?: boolean;
  /** Set if JetStream refused the call because there is no space. */
  isFull?: boolean;
}

const TIMEOUT_MS = 30_000;
/** The time limit of an attempt. A new leader is elected after 4 to 9 seconds; requests fail at once meanwhile. */
const ATTEMPT_MS = 5_000;
/** That of requests other than to store a message. A stream that has just been created drops some of them. */
const REPEATABLE_MS = 500;
const RETRY_MS = 50;
/** A connection is replaced when two pings are not answered: its server may be paused. */
const PING_MS = 1_000;

// https://github.com/nats-io/nats-server/blob/main/server/errors.json
export const NO_STREAM = 10_059;
export const WRONG_LAST_SEQUENCE = 10_071;
/** No leader, not the leader, limits of the server: refused before the other servers heard of the request. */
const NOT_PROPOSED = [10_008, 10_009, 10_023];
const STORE_FAILED = 10_077;
/** Limits of the account, the server, its memory, its disk and the stream. */
const FULL = [10_002, 10_023, 10_028, 10_047, STORE_FAILED];

/** A connection to NATS that repeats requests until they are answered, by whichever server. */
export class NatsClient {
  readonly streams: JetStreamManager['streams'];
  readonly publish: JetStreamClient['publish'];
  readonly subscribe: NatsConnection['subscribe'];
  readonly #connection: NatsConnection;
  readonly #options: NatsOptions;
  readonly #closing = new AbortController();
  /** Aborts when the connection is lost. */
  #losing = new AbortController();

  private constructor(connection: NatsConnection, manager: JetStreamManager, options: NatsOptions) {
    const client = jetstream(connection, { timeout: attemptMs(options) });
    this.streams = manager.streams;
    this.publish = client.publish.bind(client);
    this.subscribe = connection.subscribe.bind(connection);
    this.#connection = connection;
    this.#options = options;
    setMaxListeners(0, this.#closing.signal, this.#losing.signal); // one for each request
    void this.#observe();
  }

  /** @throws (rejects) `LogRefused` if no server accepts the connection in time */
  static async connect(options: NatsOptions): Promise<NatsClient> {
    const { servers, connection } = options;
    const timeout = attemptMs(options);
    const call = callOf(options, new AbortController().signal);
    const nats = await repeat(options, call, () =>
      connect({
        reconnectTimeWait: RETRY_MS,
        timeout,
        pingInterval: PING_MS,
        noAsyncTraces: true,
        ...connection,
        maxReconnectAttempts: -1,
        servers: [...servers],
      }),
    );
    const manager = await jetstreamManager(nats, { timeout: Math.min(REPEATABLE_MS, timeout), checkAPI: false });
    return new NatsClient(nats, manager, options);
  }

  /** The size limit of a message with its headers, in bytes. */
  get messageBytesMax(): number {
    return this.#connection.info!.max_payload;
  }

  /** A call that is given up after the usual time. */
  newCall(): NatsCall {
    return callOf(this.#options, this.#closing.signal);
  }

  /**
   * Repeats a request until it is answered.
   *
   * @throws (rejects) `LogRefused` if JetStream refuses it, or does not answer in time; `StoreClosed`
   */
  ask<A>(request: () => Promise<A>, call: NatsCall = this.newCall()): Promise<A> {
    return repeat(this.#options, call, async () => {
      const { signal } = this.#losing;
      if (signal.aborted) throw new NotConnectedError('there is no connection');
      return unlessAborted(request(), signal, () => new Error('the connection was lost'));
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#connection.close();
  }

  /** Requests are not answered after their connection was lost, and not sent before there is a new one. */
  async #observe(): Promise<void> {
    for await (const { type } of this.#connection.status()) {
      if (type === 'disconnect') this.#losing.abort();
      if (type !== 'reconnect') continue;
      this.#losing = new AbortController();
      setMaxListeners(0, this.#losing.signal);
    }
  }
}

class NotConnectedError extends Error {}

function attemptMs({ timeoutMs = TIMEOUT_MS }: NatsOptions): number {
  return Math.min(ATTEMPT_MS, timeoutMs);
}

function callOf({ timeoutMs = TIMEOUT_MS }: NatsOptions, signal: AbortSignal): NatsCall {
  return { signal, endsAt: platform.elapsed() + timeoutMs };
}

async function repeat<A>(options: NatsOptions, call: NatsCall, request: () => Promise<A>): Promise<A> {
  for (;;) {
    if (call.signal.aborted) throw closed();
    try {
      return await unlessAborted(request(), call.signal, () => {
        call.isUncertain = true;
        return closed();
      });
    } catch (error) {
      if (error instanceof MemoirError) throw error;
      const cause = causeOf(error as Error);
      call.isUncertain ||= !isCertain(cause);
      checkRefusal(cause, call);
      if (platform.elapsed() + RETRY_MS >= (call.endsAt ?? Infinity)) {
        const { servers, timeoutMs = TIMEOUT_MS } = options;
        const where = servers.join(', ');
        const message = `JetStream did not answer within ${timeoutMs} ms at ${where} (${messageOf(cause)})`;
        throw new MemoirError('LogRefused', `${message}: check that most of its servers run and have space`, { cause });
      }
      await platform.wait(RETRY_MS, call.signal);
    }
  }
}

/** The result of a promise, or an error as soon as a signal aborts. */
async function unlessAborted<A>(work: Promise<A>, signal: AbortSignal, error: () => Error): Promise<A> {
  let stopListening: (() => void) | undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stopListening = onAbort(signal, () => reject(error()));
  });
  return Promise.race([work, aborted]).finally(stopListening);
}

/** The client wraps the error of a request that its user is not allowed to send. */
function causeOf(error: Error): Error {
  return error.cause instanceof errors.PermissionViolationError ? error.cause : error;
}

/** Whether a failed request was certainly not executed. */
function isCertain(error: Error): boolean {
  if (error instanceof JetStreamApiError) {
    // All servers apply the limits of a stream alike, but only some may have a full disk.
    const isLimit = error.code === STORE_FAILED && error.message.startsWith('maximum');
    return isLimit || error.status < 500 || NOT_PROPOSED.includes(error.code);
  }
  // No server feels responsible: there is no leader, or JetStream is disabled.
  const isUnheard = error.name === 'JetStreamNotEnabled' || error instanceof NotConnectedError;
  return isUnheard || isRefused(error);
}

/** @throws `LogRefused` if there is no point in repeating the request */
function checkRefusal(error: Error, call: NatsCall): void {
  if (error instanceof JetStreamApiError && FULL.includes(error.code)) {
    call.isFull = true;
    const advice = 'remove old blocks, or raise the limits of its stream, its account or the servers';
    throw new MemoirError('LogRefused', `JetStream has no space left (${error.message}): ${advice}`);
  }
  const isFinal = error instanceof JetStreamApiError ? error.status < 500 : isRefused(error);
  if (isFinal) throw new MemoirError('LogRefused', `NATS refused a request: ${error.message}`, { cause: error });
}

/** Whether the client or a server refuses all requests like this one. */
function isRefused(error: Error): boolean {
  return (
    error instanceof errors.InvalidArgumentError ||
    error instanceof errors.PermissionViolationError ||
    error instanceof errors.AuthorizationError ||
    error instanceof errors.ClosedConnectionError
  );
}

function closed(): MemoirError {
  return new MemoirError('StoreClosed', 'the connection to NATS is closed');
}
