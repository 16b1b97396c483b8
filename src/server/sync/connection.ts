import { appliedSequence } from '../../commands/session-tables.js';
import type { SyncStart } from '../../protocol/sync.js';
import { toWire } from '../../protocol/wire-values.js';
import { limitExceeded } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';

/** The body of one sync stream: the messages that its client has yet to take. */
export class Connection implements AsyncIterableIterator<Uint8Array> {
  /** The sequence that was sent last, for each of `clients`. */
  readonly #applied = new Map<string, number>();
  #queue: Uint8Array[] = [];
  /** The bytes behind the first message in the queue. That one may be of any size. */
  #bytes = 0;
  #waiting: ((next: IteratorResult<Uint8Array>) => void) | undefined;

  /** @param clients the queues of commands on which it reports */
  constructor(
    readonly context: RequestContext,
    readonly clients: readonly string[],
    readonly versions: SyncStart['versions'],
  ) {}

  /** The member `applied` of the next update, with a leading comma; empty if no sequence has advanced. */
  takeApplied(view: object): string {
    const sequences = this.clients.map((client) => [client, appliedSequence(view, this.context.user, client)] as const);
    const advanced = sequences.filter(([client, sequence]) => sequence > (this.#applied.get(client) ?? -1));
    for (const [client, sequence] of advanced) this.#applied.set(client, sequence);
    return advanced.length === 0 ? '' : `,"applied":${JSON.stringify(toWire(Object.fromEntries(advanced)))}`;
  }

  /** Ends the stream if too much waits. The client then resumes, and gets the net difference. */
  send(message: Uint8Array): void {
    const { limits } = this.context;
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined) return waiting({ value: message });
    if (this.#queue.push(message) > 1) this.#bytes += message.length;
    if (this.#bytes <= limits.bytesWaitingPerConnection) return;
    this.#queue = [];
    this.context.abort(limitExceeded(limits, 'bytesWaitingPerConnection', 1));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    const value = this.#queue.shift();
    if (value === undefined) return new Promise((resolve) => (this.#waiting = resolve));
    this.#bytes -= this.#queue[0]?.length ?? 0;
    return Promise.resolve({ value });
  }
}
