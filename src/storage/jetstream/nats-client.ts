import { setMaxListeners } from 'node:events';

import {
  jetstream,
  jetstreamManager,
  type JetStreamClient,
  type JetStreamManager,
  type MsgRequest,
} from '@nats-io/jetstream';
import type { NatsConnection, NodeConnectionOptions } from '@nats-io/transport-node';

import { unlessAborted } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import {
  codeOf,
  isOverloaded,
  mayBeExecuted,
  NoAnswer,
  refusalOf,
  timeoutOf,
  unwrapped,
  WRONG_LAST_SEQUENCE,
} from './nats-errors.js';
import { NatsLink } from './nats-link.js';
import { ReadWindow } from './read-window.js';

/** How to reach NATS. */
export interface NatsOptions {
  /** The servers, e.g. `nats://10.0.0.1:4222`. If one does not answer, the next is used. */
  readonly servers: readonly string[];
  /**
   * Further options of `connect` in `@nats-io/transport-node`: `user`, `pass`, `token`, `tls`, `authenticator` …
   * Default: none.
   */
  readonly connection?: Omit<NodeConnectionOptions, 'servers'>;
  /**
   * The JetStream domain of the log, which a client of a leaf node needs. Do not use the name of the log in another
   * domain. Default: that of the servers.
   */
  readonly domain?: string;
  /**
   * The subject under which JetStream's API is imported from another account. Import the subjects of the log, too,
   * without renaming them. Default: `$JS.API`.
   */
  readonly apiPrefix?: string;
  /** How long a failed request is retried, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number;
}

/** A request that is repeated until it is answered. */
export interface NatsCall {
  /** Ends the call when it aborts. */
  readonly signal: AbortSignal;
  /** The deadline, by `platform.elapsed`. Without one, the call warns at the timeout, and keeps retrying. */
  readonly endsAt?: number;
  /** Set if a publish got no response, so that JetStream may have stored the message or may still do so. */
  isUncertain?: boolean;
}

export interface Publication {
  readonly subject: string;
  readonly data: Uint8Array;
  /** The sequence that the last message of the stream must have. */
  readonly lastSequence?: number;
  /** The sequence that the last message of the subject must have; 0 if there must be none. */
  readonly lastSubjectSequence?: number;
  /** A further condition, which is checked before each attempt. */
  readonly mayBeSent?: () => Promise<boolean>;
}

interface JetStreamApi {
  readonly publisher: JetStreamClient;
  readonly manager: Promise<JetStreamManager>;
}

const TIMEOUT_MS = 30_000;
/** The time limit of an attempt. A new leader is elected after 4 to 9 seconds; requests fail at once meanwhile. */
const ATTEMPT_MS = 5_000;
/**
 * The time limit of the first attempt of any request but a publish: a stream that has just been created drops some
 * requests. The limit doubles with each attempt without an answer.
 */
const REPEATABLE_MS = 500;
/** If answers have been slow, an attempt gets this multiple of their time, up to a third of the whole time limit. */
const SLOW_FACTOR = 3;
/** The NATS library's own request timeout. It is long, because `NatsLink` decides how long to wait. */
const FORGOTTEN_MS = 300_000;
/** The wait grows only while the server is overloaded. */
const BACKOFF: Backoff = { firstMs: 50, maxMs: 1000 };

/** Sends requests to JetStream, and repeats them until they are answered, by whichever server. */
export class NatsClient {
  readonly timeoutMs: number;
  readonly #options: NatsOptions;
  readonly #warn: (warning: MemoirError) => void;
  readonly #window = new ReadWindow();
  readonly #closing = new AbortController();
  #payloadBytesMax = 0;
  #link!: NatsLink;
  #jetstream: { readonly connection: NatsConnection; readonly api: JetStreamApi } | undefined;

  private constructor(options: NatsOptions, warn: (warning: MemoirError) => void) {
    this.timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    this.#options = options;
    this.#warn = warn;
    setMaxListeners(0, this.#closing.signal); // one for each request
  }

  /** @throws (rejects) `LogRefused` if no server accepts the connection in time */
  static async connect(options: NatsOptions, warn: (warning: MemoirError) => void): Promise<NatsClient> {
    const { servers, connection } = options;
    const client = new NatsClient(options, warn);
    const timeout = Math.min(ATTEMPT_MS, client.timeoutMs);
    const settings = {
      noAsyncTraces: true,
      ...connection,
      timeout: connection?.timeout ?? timeout,
      servers: [...servers],
    };
    client.#link = await client.#repeat(client.newCall(), () => NatsLink.connect(settings, warn));
    client.#payloadBytesMax = client.connection.info!.max_payload;
    return client;
  }

  get connection(): NatsConnection {
    return this.#link.connection;
  }

  /** The size limit of a message with its headers, in bytes. The account's limit arrives after connecting. */
  get payloadBytesMax(): number {
    return this.connection.info?.max_payload ?? this.#payloadBytesMax;
  }

  /** Aborts when the present connection is lost. */
  get lost(): AbortSignal {
    return this.#link.lost;
  }

  /** How many calls of `read` it is worth having at the same time. */
  get readsMax(): number {
    return this.#window.size;
  }

  /** A call that is given up after the usual time. */
  newCall(): NatsCall & { readonly endsAt: number } {
    return { signal: this.#closing.signal, endsAt: platform.elapsed() + this.timeoutMs };
  }

  /**
   * Repeats a request about streams until it is answered.
   *
   * @throws (rejects) `LogRefused` if JetStream refuses it, or does not answer in time; `StoreClosed`
   */
  ask<A>(request: (streams: JetStreamManager['streams']) => Promise<A>, call: NatsCall = this.newCall()): Promise<A> {
    return this.#repeat(call, (limitMs) => this.#send(async () => request(await this.#streams()), limitMs, call));
  }

  /** The data of a stored message, if the leader has it. Rejects as `ask` does. */
  read(stream: string, query: MsgRequest, call: NatsCall = this.newCall()): Promise<Uint8Array | undefined> {
    const get = async (): Promise<Uint8Array | undefined> =>
      (await (await this.#streams()).getMessage(stream, query))?.data;
    return this.#repeat(call, (limitMs) => this.#window.run(() => this.#send(get, limitMs, call)));
  }

  /** Returns whether a message was stored, which it is if its conditions hold. Rejects as `ask` does. */
  publish({ subject, data, mayBeSent, ...expect }: Publication, call: NatsCall): Promise<boolean> {
    const publish = (): Promise<unknown> => this.#api.publisher.publish(subject, data, { expect });
    return this.#repeat(call, async () => {
      if ((await mayBeSent?.()) === false) return false;
      const wasUncertain = call.isUncertain === true;
      call.isUncertain = true; // in case the call is aborted meanwhile
      try {
        await this.#send(publish, ATTEMPT_MS, call);
        call.isUncertain = wasUncertain;
        return true;
      } catch (error) {
        call.isUncertain = wasUncertain || mayBeExecuted(unwrapped(error as Error));
        if (WRONG_LAST_SEQUENCE.includes(codeOf(error) ?? 0)) return false;
        throw error;
      }
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#link.close();
  }

  /** The library's clients for the present connection. */
  get #api(): JetStreamApi {
    const { connection } = this;
    if (this.#jetstream?.connection !== connection) {
      const { domain, apiPrefix = domain === undefined ? '$JS.API' : `$JS.${domain}.API` } = this.#options;
      const options = { apiPrefix, timeout: FORGOTTEN_MS, checkAPI: false };
      const api = { publisher: jetstream(connection, options), manager: jetstreamManager(connection, options) };
      this.#jetstream = { connection, api };
    }
    return this.#jetstream.api;
  }

  async #streams(): Promise<JetStreamManager['streams']> {
    return (await this.#api.manager).streams;
  }

  async #send<A>(request: () => Promise<A>, leastMs: number, { signal, endsAt = Infinity }: NatsCall): Promise<A> {
    if (signal.aborted) throw closed();
    const slowMs = Math.min(SLOW_FACTOR * this.#link.answerMs, this.timeoutMs / SLOW_FACTOR);
    const limitMs = Math.max(Math.min(leastMs, this.timeoutMs), slowMs);
    return this.#link.request(request, { limitMs, endsAt });
  }

  async #repeat<A>(call: NatsCall, attempt: (limitMs: number) => Promise<A>): Promise<A> {
    let endsAt = call.endsAt ?? platform.elapsed() + this.timeoutMs;
    let limitMs = REPEATABLE_MS;
    let overloads = 0;
    let reason: Error | undefined;
    for (;;) {
      if (call.signal.aborted) throw closed();
      try {
        return await unlessAborted(attempt(limitMs), call.signal, closed);
      } catch (error) {
        if (error instanceof MemoirError) throw error;
        const cause = unwrapped(error as Error);
        const refusal = refusalOf(cause);
        if (refusal !== undefined) throw refusal;
        if (cause instanceof NoAnswer) limitMs = Math.min(2 * limitMs, ATTEMPT_MS);
        // An error from a server is more informative than a timeout.
        if (reason === undefined || !(cause instanceof NoAnswer)) reason = cause;
        overloads = isOverloaded(cause) ? overloads + 1 : 0;
      }
      const waitMs = backoffMs(BACKOFF, overloads);
      if (platform.elapsed() + waitMs >= endsAt) {
        const timeout = timeoutOf(reason, this.#options.servers, this.timeoutMs);
        if (call.endsAt !== undefined) throw timeout;
        this.#warn(timeout);
        endsAt = Infinity;
      }
      await platform.wait(waitMs, call.signal);
    }
  }
}

function closed(): MemoirError {
  return new MemoirError('StoreClosed', 'the connection to NATS is closed');
}
