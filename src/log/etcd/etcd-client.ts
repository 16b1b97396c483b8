import { Cancellation, onAbort, type Abort } from '../../platform/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { AUTHENTICATE, type EtcdMethod } from './etcd-api.js';
import { GrpcClient, GrpcError, NotConnected, type EtcdTls, type GrpcCall } from './grpc-client.js';

/** How to reach etcd. */
export interface EtcdConnection {
  /** The client URLs of the nodes, e.g. `https://10.0.0.1:2379`. If one does not answer, the next is used. */
  readonly endpoints: readonly string[];
  readonly tls?: EtcdTls;
  /** If etcd has authentication enabled. */
  readonly username?: string;
  readonly password?: string;
  /** How long a request is repeated before it is given up, in milliseconds; 30,000 by default. */
  readonly timeoutMs?: number;
}

/** A request that is repeated until it is answered. */
export interface EtcdCall {
  /** Ends the call when it aborts. */
  readonly signal: AbortSignal;
  /** Whether the call goes on until there is an answer, without a time limit. */
  readonly isEndless?: boolean;
  /** Set if an attempt was not answered, and may have been executed or still be. */
  isUncertain?: boolean;
  /** Set if etcd refused the call because its database is full. */
  isFull?: boolean;
}

const TIMEOUT_MS = 30_000;
/** The time limit of the first attempt. The second gets twice as much, and so on up to the maximum. */
const ATTEMPT_MS = 2_000;
const ATTEMPT_MS_MAX = 10_000;
/** If the whole time limit is short, the first attempt gets this part of it, so that there is time for other nodes. */
const ATTEMPT_PART = 1 / 4;
const RETRY_MS = 50;
/** A watch without events is replaced after this time: its node may be paused, or cut off from the others. */
const SILENCE_MS = 2_000;

// https://github.com/grpc/grpc/blob/master/doc/statuscodes.md
const RESOURCE_EXHAUSTED = 8;
/** Invalid argument, not found, already exists, permission denied, failed precondition, out of range, unimplemented. */
const FINAL_CODES = [3, 5, 6, 7, 9, 11, 12, 16];

/** Sends requests to etcd, to one node after the other until one answers. */
export class EtcdClient {
  readonly #connection: EtcdConnection;
  readonly #grpc: GrpcClient;
  readonly #timeoutMs: number;
  #node: number;
  /** Undefined before the first call, and when it has expired. Empty if authentication is not enabled. */
  #token: string | undefined;

  constructor(connection: EtcdConnection) {
    this.#connection = connection;
    this.#grpc = new GrpcClient(connection.tls);
    this.#timeoutMs = connection.timeoutMs ?? TIMEOUT_MS;
    this.#node = Math.floor(Math.random() * connection.endpoints.length);
  }

  /** @throws (rejects) `LogRefused` if etcd refuses the request, or no node answers in time; `StoreClosed` */
  async call<Q extends object, A extends object>(method: EtcdMethod<Q, A>, request: Q, call: EtcdCall): Promise<A> {
    const bytes = method.request.encode(request);
    const endsAt = call.isEndless === true ? Infinity : platform.elapsed() + this.#timeoutMs;
    const firstMs = Math.min(ATTEMPT_MS, this.#timeoutMs * ATTEMPT_PART);
    let reason: Error | undefined;
    for (let attempt = 1; ; attempt++) {
      const node = this.#node;
      const limitMs = Math.max(RETRY_MS, Math.min(firstMs * attempt, ATTEMPT_MS_MAX, endsAt - platform.elapsed()));
      let failure: Error;
      try {
        return method.answer.decode(await this.#send(method.path, bytes, call.signal, limitMs));
      } catch (error) {
        if (error instanceof MemoirError) throw error;
        failure = error as Error;
        if (failure instanceof GrpcError) this.#check(failure, bytes.length, call);
        call.isUncertain ||= mayBeExecuted(failure);
        if (call.signal.aborted) throw new MemoirError('StoreClosed', 'the connection to etcd was closed');
      }
      // The last attempt may have too little time for an answer. What an earlier one has found out says more.
      if (reason === undefined || !(failure instanceof NoAnswer)) reason = failure;
      // Unless another call that failed has already moved on.
      if (this.#node === node) this.#node++;
      if (platform.elapsed() + RETRY_MS >= endsAt) throw this.#giveUp(reason);
      await platform.wait(RETRY_MS, call.signal);
    }
  }

  /**
   * The results of a watch on one node, until it fails, is silent for a while, or the signal aborts. Never throws: what
   * was missed has to be read again anyway.
   */
  async *watch<Q extends object, A extends object>(
    { path, request, answer }: EtcdMethod<Q, A>,
    body: Q,
    signal: AbortSignal,
  ): AsyncGenerator<A> {
    if (signal.aborted) return;
    const ending = new Cancellation();
    const stopListening = onAbort(signal, () => ending.abort());
    const silence = setTimeout(() => ending.abort(), SILENCE_MS);
    try {
      const call = { url: this.#url, path, request: request.encode(body), headers: this.#headers, isEndless: true };
      for await (const message of this.#grpc.call(call, ending)) {
        yield answer.decode(message);
        silence.refresh();
      }
    } catch {
      if (!ending.aborted) await platform.wait(RETRY_MS, signal);
    } finally {
      clearTimeout(silence);
      stopListening();
    }
  }

  close(): void {
    this.#grpc.close();
  }

  /** One attempt, on one node. */
  async #send(path: string, request: Uint8Array, signal: AbortSignal, limitMs: number): Promise<Uint8Array> {
    const url = this.#url;
    const ending = new Cancellation();
    const stopListening = onAbort(signal, () => ending.abort());
    const timer = setTimeout(() => ending.abort(), limitMs);
    let token: string | undefined;
    try {
      if (signal.aborted) ending.abort();
      if (this.#token === undefined && this.#connection.username !== undefined) await this.#signIn(url, ending);
      token = this.#token;
      return await this.#answer({ url, path, request, headers: this.#headers }, ending);
    } catch (error) {
      // Another call may have signed in again since.
      if (this.#isSignedOut(error) && this.#token === token) this.#token = undefined;
      if (signal.aborted || error instanceof GrpcError) throw error;
      this.#grpc.disconnect(url);
      throw ending.aborted ? new NoAnswer(`no answer within ${Math.round(limitMs)} ms`) : error;
    } finally {
      clearTimeout(timer);
      stopListening();
    }
  }

  async #answer(call: GrpcCall, signal: Abort): Promise<Uint8Array> {
    let answer: Uint8Array | undefined;
    for await (const message of this.#grpc.call(call, signal)) answer = message;
    if (answer === undefined) throw new Error('the answer was lost');
    return answer;
  }

  /** https://etcd.io/docs/v3.4/learning/design-auth-v3/ */
  async #signIn(url: string, signal: Abort): Promise<void> {
    const { username = '', password = '' } = this.#connection;
    const { path, request, answer } = AUTHENTICATE;
    const body = request.encode({ name: username, password });
    try {
      const { token } = answer.decode(await this.#answer({ url, path, request: body, headers: {} }, signal));
      this.#token = new TextDecoder().decode(token);
    } catch (error) {
      // So that programs can be configured before an operator enables it, as etcd's own client allows.
      if (!(error as Error).message.includes('authentication is not enabled')) throw error;
      this.#token = '';
    }
  }

  /** Whether a token has expired, or users have changed since it was given. */
  #isSignedOut(error: unknown): boolean {
    const isRefused = error instanceof GrpcError && this.#connection.username !== undefined;
    return isRefused && /invalid auth token|auth store is old|user name is empty/.test(error.message);
  }

  get #url(): string {
    const { endpoints } = this.#connection;
    return new URL(endpoints[this.#node % endpoints.length]!).origin;
  }

  get #headers(): Readonly<Record<string, string>> {
    return this.#token === undefined || this.#token === '' ? {} : { token: this.#token };
  }

  /** @throws `LogRefused` if there is no point in repeating the request */
  #check(error: GrpcError, bytes: number, call: Pick<EtcdCall, 'isFull'>): void {
    if (this.#isSignedOut(error)) return;
    const { code, message } = error;
    if (message.includes('space exceeded')) {
      call.isFull = true;
      // https://etcd.io/docs/v3.4/op-guide/maintenance/#space-quota
      const advice =
        'remove old blocks, compact the history, defragment each node and disarm the alarm ' +
        '(etcdctl compact, defrag, alarm disarm), or raise --quota-backend-bytes';
      throw new MemoirError('LogRefused', `the database of etcd is full: ${advice}`);
    }
    if (/too large|larger than max/.test(message))
      throw new MemoirError(
        'LogRefused',
        `a request of ${bytes} bytes is too large for etcd (${message}): raise its --max-request-bytes`,
        { actual: bytes },
      );
    if (FINAL_CODES.includes(code)) throw new MemoirError('LogRefused', `etcd refused a request: ${message}`);
  }

  #giveUp(cause: Error): MemoirError {
    const { endpoints } = this.#connection;
    const message = `etcd did not answer within ${this.#timeoutMs} ms at ${endpoints.join(', ')} (${cause.message})`;
    return new MemoirError('LogRefused', `${message}: check that most of its nodes run`, { cause });
  }
}

class NoAnswer extends Error {}

/** Whether a failed attempt may have been executed, or still be. */
function mayBeExecuted(failure: Error): boolean {
  // Refused before it was proposed to the other nodes.
  if (failure instanceof GrpcError) return failure.code !== RESOURCE_EXHAUSTED;
  return !(failure instanceof NotConnected);
}
