import { appliedSequence, recentClients } from '../../../commands/session-tables.js';
import { ANY_CLIENT } from '../../protocol/sync.js';
import { toWire } from '../../protocol/wire-values.js';
import { host } from '../host.js';
import { erasedError, limitExceeded } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import type { HistoryStamp, Tables, View } from '../../../core/facade.js';

/** One or more lines of a stream. Connections can share it. */
export interface Message {
  readonly chunks: readonly Uint8Array[];
  /** The memory of the message. A connection shares this charge until its client has read the message. */
  readonly charge: Charge;
  /** Detects an erasure after the state that the message shows. */
  readonly stamp: HistoryStamp;
}

/** The body of one sync stream: the messages that its client has yet to take. */
export class Connection implements AsyncIterableIterator<Uint8Array> {
  readonly id = host.randomBytes(12).toHex();
  /** The revision of the last request that changed the subscriptions. */
  revision: number | undefined;
  /** The ids of the command queues whose progress this stream reports. */
  #clients: ReadonlySet<string> = new Set();
  /** The queues that have advanced since `readReport`. */
  readonly #advanced = new Set<string>();
  /** The sequences for the next update, by queue. */
  readonly #applied = new Map<string, number>();
  /** True if open histories may have lost changes since `readReport`. */
  #isRevoked = false;
  /** The member `revokedAt` of the next update. */
  #revokedAt: number | undefined;
  readonly #queue: Message[] = [];
  /** The number of chunks of the first message that the client has taken. */
  #taken = 0;
  /** The size of the queued messages without the first, which is exempt from the limit. */
  #bytes = 0;
  #waiting: ((next: IteratorResult<Uint8Array>) => void) | undefined;

  constructor(readonly context: RequestContext) {}

  /** Sets the command queues to report. The next update includes the progress of each. */
  reportOn(clients: readonly string[], view: object): void {
    // Another tab may have run a command that this client does not know about yet.
    const addsRecent = !this.#clients.has(ANY_CLIENT);
    this.#clients = new Set(clients);
    this.advanceAll(view, addsRecent);
  }

  /** Call if it is not known which queues have advanced. */
  advanceAll(view: object, addsRecent = true): void {
    const recent = addsRecent && this.#clients.has(ANY_CLIENT) ? recentClients(view, this.context.user) : [];
    for (const client of [...this.#clients, ...recent]) this.#advanced.add(client);
  }

  /** Call when a command queue of the user has advanced. Returns false if this stream does not report that queue. */
  advance(client: string): boolean {
    const isReported = this.#clients.has(client) || this.#clients.has(ANY_CLIENT);
    if (isReported) this.#advanced.add(client);
    return isReported;
  }

  /** Call if the user may have lost access to a part of an open history. */
  noteRevocation(): void {
    this.#isRevoked = true;
  }

  /** Call with the state of the next update. */
  readReport(view: View<Tables>): void {
    if (this.#isRevoked) this.#revokedAt = view.offset;
    this.#isRevoked = false;
    for (const client of this.#advanced) this.#applied.set(client, appliedSequence(view, this.context.user, client));
    this.#advanced.clear();
  }

  /** The members `revokedAt` and `applied` of the next update, each with a leading comma; empty if it has neither. */
  takeReport(): string {
    const revoked = this.#revokedAt === undefined ? '' : `,"revokedAt":${this.#revokedAt}`;
    this.#revokedAt = undefined;
    if (this.#applied.size === 0) return revoked;
    const applied = Object.fromEntries(this.#applied);
    this.#applied.clear();
    return `${revoked},"applied":${JSON.stringify(toWire(applied))}`;
  }

  /** Queues a message for `wake`. If the backlog exceeds its limit, the stream ends, and the client must resume. */
  add(message: Message): void {
    const { context } = this;
    if (context.isAborted) return;
    const isFirst = this.#queue.push(message) === 1;
    // A waiting client reads a single chunk immediately, so it needs no charge.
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
