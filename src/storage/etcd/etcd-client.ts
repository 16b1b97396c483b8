import { Cancellation, onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { AUTHENTICATE, WATCH, type EtcdMethod, type KeyValue, type WatchRequest } from './etcd-api.js';
import { isSignedOut, mayBeExecuted, refusalOf } from './etcd-errors.js';
import { GrpcClient, GrpcError, type EtcdTls, type GrpcCall } from './grpc-client.js';

/** How to reach etcd. */
export interface EtcdConnection {
  /** The client URLs of the nodes, e.g. `https://10.0.0.1:2379`. If one does not answer, the next is used. */
  readonly endpoints: readonly string[];
  /** The certificates for `https` endpoints. Default: none. */
  readonly tls?: EtcdTls;
  /**
   * The user to log in as, with `password`, if etcd has authentication enabled. With `--client-cert-auth`, the common
   * name of the client's certificate identifies the user instead. Default: none.
   */
  readonly username?: string;
  /** The password of `username`. Default: none. */
  readonly password?: string;
  /** How long a failed request is retried, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number;
}

/** A request that is repeated until it is answered. */
export interface EtcdCall {
  /** Ends the call when it aborts. */
  readonly signal: AbortSignal;
  /** Whether the call goes on until there is an answer. At the time limit, there is a warning instead. */
  readonly isEndless?: boolean;
  /** Set if an attempt got no response, so that etcd may have executed it or may still do so. */
  isUncertain?: boolean;
}

const TIMEOUT_MS = 30_000;
/** How long the first attempt may be silent. The second gets twice as much, and so on up to the maximum. */
const ATTEMPT_MS = 2_000;
const ATTEMPT_MS_MAX = 10_000;
/** The first attempt gets at most this fraction of the total timeout, which leaves time to try other nodes. */
const ATTEMPT_PART = 1 / 4;
/** An attempt gets more time for a large request, which may wait in buffers: enough for 4 Mbit/s at first. */
const SENT_BYTES_PER_MS = 500;
/** If other calls have received this much while an attempt has waited, its answer may be queued behind theirs. */
const BUSY_BYTES = 2 ** 16;
const RETRY_MS = 50;
/** A watch without events is replaced after this time: its node may be paused, or cut off from the others. */
const SILENCE_MS = 2_000;
/** After this many failed watches in a row, there is a warning, and new blocks are read every `POLL_MS`. */
const FAILED_WATCHES = 5;
const POLL_MS = 500;

/** Sends requests to etcd, to one node after the other until one answers. */
export class EtcdClient {
  readonly #connection: EtcdConnection;
  readonly #grpc: GrpcClient;
  readonly #timeoutMs: number;
  readonly #warn: (warning: MemoirError) => void;
  #node: number;
  #receivedBytes = 0;
  #failedWatches = 0;
  /** The auth token. Undefined before the first call and after expiry. Empty if authentication is not enabled. */
  #token: string | undefined;

  constructor(connection: EtcdConnection, warn: (warning: MemoirError) => void) {
    this.#warn = warn;
    this.#connection = connection;
    this.#grpc = new GrpcClient(connection.tls);
    this.#timeoutMs = connection.timeoutMs ?? TIMEOUT_MS;
    this.#node = Math.floor(Math.random() * connection.endpoints.length);
  }

  /** @throws (rejects) `LogRefused` if etcd refuses the request, or no node answers in time; `StoreClosed` */
  async call<Q extends object, A extends object>(method: EtcdMethod<Q, A>, request: Q, call: EtcdCall): Promise<A> {
    const bytes = method.request.encode(request);
    let endsAt = platform.elapsed() + this.#timeoutMs;
    let reason: Error | undefined;
    for (let attempt = 1; ; attempt++) {
      const node = this.#node;
      const limitMs = Math.max(RETRY_MS, Math.min(this.#attemptMs(attempt, bytes.length), endsAt - platform.elapsed()));
      try {
        return method.answer.decode(await this.#send(method.path, bytes, call, { limitMs, endsAt }));
      } catch (error) {
        if (error instanceof MemoirError) throw error;
        const refusal = error instanceof GrpcError && !this.#mustSignIn(error) && refusalOf(error, bytes.length);
        if (refusal instanceof MemoirError) throw refusal;
        if (call.signal.aborted) throw new MemoirError('StoreClosed', 'the connection to etcd was closed');
        // The last attempt may have too little time for an answer. An earlier attempt's error says more.
        if (reason === undefined || !(error instanceof NoAnswer)) reason = error as Error;
      }
      // Moves to the next node, unless another failed call has already done so.
      if (this.#node === node) this.#node++;
      if (platform.elapsed() + RETRY_MS >= endsAt) {
        if (call.isEndless !== true) throw this.#giveUp(reason);
        this.#warn(this.#giveUp(reason));
        endsAt = Infinity;
      }
      await platform.wait(RETRY_MS, call.signal);
    }
  }

  /**
   * The keys that a watch on one node reports, until it fails, is silent for a while, or the signal aborts. Never
   * throws: what was missed has to be read again anyway.
   */
  async *watch(body: WatchRequest, signal: AbortSignal): AsyncGenerator<KeyValue> {
    if (signal.aborted) return;
    const ending = new Cancellation();
    const stopListening = onAbort(signal, () => ending.abort());
    const silence = setTimeout(() => ending.abort(), SILENCE_MS);
    const request = WATCH.request.encode(body);
    const call = {
      url: this.#url,
      path: WATCH.path,
      request,
      headers: this.#headers,
      onProgress: this.#refreshing(silence),
    };
    try {
      for await (const message of this.#grpc.call({ ...call, isEndless: true }, ending)) {
        const { events = [], canceled, cancel_reason } = WATCH.answer.decode(message);
        if (events.length > 0) this.#failedWatches = 0;
        for (const { kv } of events) yield kv;
        if (cancel_reason !== undefined) throw new Error(new TextDecoder().decode(cancel_reason));
        if (canceled === 1) return;
      }
      throw new Error('the watch was ended');
    } catch (error) {
      if (ending.aborted) this.#failedWatches = 0;
      else await this.#afterFailedWatch(error as Error, signal);
    } finally {
      clearTimeout(silence);
      stopListening();
    }
  }

  close(): void {
    this.#grpc.close();
  }

  #attemptMs(attempt: number, bytes: number): number {
    const firstMs = Math.min(ATTEMPT_MS, this.#timeoutMs * ATTEMPT_PART);
    return Math.min(firstMs * attempt, ATTEMPT_MS_MAX) + (attempt * bytes) / SENT_BYTES_PER_MS;
  }

  /** One attempt, on one node. It goes on as long as its answer keeps arriving, however slow the network is. */
  async #send(path: string, request: Uint8Array, call: EtcdCall, { limitMs, endsAt }: Limits): Promise<Uint8Array> {
    const { signal } = call;
    const ending = new Cancellation();
    const stopListening = onAbort(signal, () => ending.abort());
    let received = this.#receivedBytes;
    const timer = setTimeout(() => {
      if (this.#receivedBytes - received >= BUSY_BYTES && platform.elapsed() < endsAt) timer.refresh();
      else ending.abort();
      received = this.#receivedBytes;
    }, limitMs);
    const target = { url: this.#url, onProgress: this.#refreshing(timer) };
    let token: string | undefined;
    let isSent = false;
    try {
      if (signal.aborted) ending.abort();
      if (this.#token === undefined && this.#connection.username !== undefined) await this.#signIn(target, ending);
      token = this.#token;
      isSent = true;
      return await this.#answer({ ...target, path, request, headers: this.#headers }, ending);
    } catch (error) {
      call.isUncertain ||= isSent && mayBeExecuted(error);
      // Another call may have signed in again since.
      if (this.#mustSignIn(error) && this.#token === token) this.#token = undefined;
      if (signal.aborted || error instanceof GrpcError) throw error;
      this.#grpc.disconnect(target.url);
      throw ending.aborted ? new NoAnswer(`no answer within ${Math.round(limitMs)} ms`) : error;
    } finally {
      clearTimeout(timer);
      stopListening();
    }
  }

  /** Restarts a timer whenever a call sends or receives something. */
  #refreshing(timer: NodeJS.Timeout): GrpcCall['onProgress'] {
    return (bytes) => {
      this.#receivedBytes += bytes;
      timer.refresh();
    };
  }

  /** Waits before the next watch. Warns only after repeated failures: a node failure or an expired token causes one. */
  async #afterFailedWatch(cause: Error, signal: Abort): Promise<void> {
    if (++this.#failedWatches < FAILED_WATCHES) return platform.wait(RETRY_MS, signal);
    const message = `etcd refuses to watch the log (${cause.message}), so new blocks are read every ${POLL_MS} ms`;
    this.#warn(
      new MemoirError('LogRefused', `${message}: check the user's role, and any proxy before etcd`, { cause }),
    );
    return platform.wait(POLL_MS, signal);
  }

  async #answer(call: GrpcCall, signal: Abort): Promise<Uint8Array> {
    let answer: Uint8Array | undefined;
    for await (const message of this.#grpc.call(call, signal)) answer = message;
    if (answer === undefined) throw new Error('the answer was lost');
    return answer;
  }

  /** https://etcd.io/docs/v3.4/learning/design-auth-v3/ */
  async #signIn(target: Pick<GrpcCall, 'url' | 'onProgress'>, signal: Abort): Promise<void> {
    const { username = '', password = '' } = this.#connection;
    const { path, request, answer } = AUTHENTICATE;
    const body = request.encode({ name: username, password });
    try {
      const { token } = answer.decode(await this.#answer({ ...target, path, request: body, headers: {} }, signal));
      this.#token = new TextDecoder().decode(token);
    } catch (error) {
      // As in etcd's own client, a program may have credentials before an operator enables authentication.
      if (!(error as Error).message.includes('authentication is not enabled')) throw error;
      this.#token = '';
    }
  }

  #mustSignIn(error: unknown): boolean {
    return this.#connection.username !== undefined && isSignedOut(error);
  }

  get #url(): string {
    const { endpoints } = this.#connection;
    return new URL(endpoints[this.#node % endpoints.length]!).origin;
  }

  get #headers(): Readonly<Record<string, string>> {
    return this.#token === undefined || this.#token === '' ? {} : { token: this.#token };
  }

  #giveUp(cause: Error): MemoirError {
    const { endpoints } = this.#connection;
    const message = `etcd did not answer within ${this.#timeoutMs} ms at ${endpoints.join(', ')} (${cause.message})`;
    return new MemoirError('LogRefused', `${message}: check that most of its nodes run`, { cause });
  }
}

interface Limits {
  /** How long an attempt may be silent. */
  readonly limitMs: number;
  /** When the call is given up, by `platform.elapsed`. */
  readonly endsAt: number;
}

class NoAnswer extends Error {}
