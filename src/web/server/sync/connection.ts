import { appliedSequence, recentClients } from '../../../commands/session-tables.js';
import { ANY_CLIENT } from '../../protocol/sync.js';
import { toWire } from '../../protocol/wire-values.js';
import { host } from '../host.js';
import { erasedError, limitExceeded } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import type { HistoryStamp } from '../../../core/facade.js';

/** One or more lines of a stream. Connections can share it. */
export interface Message {
  readonly chunks: readonly Uint8Array[];
  /** Has its size. A connection holds it until its client has taken the message. */
  readonly charge: Charge;
  /** Of the state that it shows. */
  readonly stamp: HistoryStamp;
}

/** The body of one sync stream: the messages that its client has yet to take. */
export class Connection implements AsyncIterableIterator<Uint8Array> {
  readonly id = Array.from(host.randomBytes(12), (byte) => byte.toString(16).padStart(2, '0')).join('');
  /** That of the request which has changed its subscriptions last. */
  revision: number | undefined;
  /** The queues of commands on which it reports. */
  #clients: ReadonlySet<string> = new Set();
  /** The queues that have advanced since `readApplied`. */
  readonly #advanced = new Set<string>();
  /** The sequences for the next update, by queue. */
  readonly #applied = new Map<string, number>();
  readonly #queue: Message[] = [];
  /** The number of chunks of the first message that the client has taken. */
  #taken = 0;
  /** The bytes behind the first message in the queue. That one may be of any size. */
  #bytes = 0;
  #waiting: ((next: IteratorResult<Uint8Array>) => void) | undefined;

  constructor(readonly context: RequestContext) {}

  /** Sets the queues on which it reports. The next update has all of them. */
  reportOn(clients: readonly string[], view: object): void {
    // A tab may have run a command that the client has yet to hear of.
    const addsRecent = !this.#clients.has(ANY_CLIENT);
    this.#clients = new Set(clients);
    this.advanceAll(view, addsRecent);
  }

  /** Call if it is not known which queues have advanced. */
  advanceAll(view: object, addsRecent = true): void {
    const recent = addsRecent && this.#clients.has(ANY_CLIENT) ? recentClients(view, this.context.user) : [];
    for (const client of [...this.#clients, ...recent]) this.#advanced.add(client);
  }

  /** Call when a queue of its user has advanced. Returns false if it does not report on that one. */
  advance(client: string): boolean {
    const isReported = this.#clients.has(client) || this.#clients.has(ANY_CLIENT);
    if (isReported) this.#advanced.add(client);
    return isReported;
  }

  /** Call with the state of the next update. */
  readApplied(view: object): void {
    for (const client of this.#advanced) this.#applied.set(client, appliedSequence(view, this.context.user, client));
    this.#advanced.clear();
  }

  /** The member `applied` of the next update, with a leading comma; empty if no queue has advanced. */
  takeApplied(): string {
    if (this.#applied.size === 0) return '';
    const applied = Object.fromEntries(this.#applied);
    this.#applied.clear();
    return `,"applied":${JSON.stringify(toWire(applied))}`;
  }

  /** Queues a message for `wake`. If too much waits, it ends the stream, and the client resumes. */
  add(message: Message): void {
    const { context } = this;
    if (context.isAborted) return;
    const isFirst = this.#queue.push(message) === 1;
    // A client that waits takes a short message at once.
    if (isFirst && this.#waiting !== undefined && message.chunks.length === 1) return;
    if (!isFirst) this.#bytes += message.charge.bytes;
    message.charge.share(context);
    if (this.#bytes > context.limits.bytesWaitingPerConnection)
      context.abort(limitExceeded(context.limits, 'bytesWaitingPerConnection', 1));
  }

  /** Passes the next chunk to a client that waits for it. */
  wake(): void {
    const [message] = this.#queue;
    const waiting = this.#waiting;
    if (message === undefined || waiting === undefined) return;
    if (message.stamp.wasErased) return this.context.abort(erasedError());
    this.#waiting = undefined;
    waiting({ value: message.chunks[this.#taken++]! });
    if (this.#taken < message.chunks.length) return;
    this.#taken = 0;
    this.#queue.shift();
    this.#bytes -= this.#queue[0]?.charge.bytes ?? 0;
    message.charge.unshare(this.context);
  }

  /** Call when the stream has ended. */
  close(): void {
    for (const { charge } of this.#queue.splice(0)) charge.unshare(this.context);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    return new Promise((resolve) => {
      this.#waiting = resolve;
      this.wake();
    });
  }
}
