import type { Marker, Position } from '../../entries/index.js';
import { startTimer } from '../../entries/internal.js';
import type { Problem } from '../../protocol/problem.js';
import { SESSIONS } from '../../protocol/session-table-names.js';
import { HEARTBEAT_MS } from '../../protocol/sync.js';
import type { UserQuery } from '../access/user-query.js';
import { WorkMeter } from '../access/work-meter.js';
import { host } from '../host.js';
import { closedError, ProblemError, problemOf } from '../http/problems.js';
import type { AnyBatch } from '../reads/follow-log.js';
import { positionOf, type ReadParts } from '../reads/read-parts.js';
import type { RequestContext } from '../request-context.js';
import { Channel, type OpenUpdate, type Slot } from './channel.js';
import type { Connection } from './connection.js';
import { RowEncoder } from './row-encoder.js';
import type { RowSet } from './row-set.js';
import { SetMap } from './set-map.js';
import { Subscription, type SubscriptionParts } from './subscription.js';
import type { Tokens } from './tokens.js';

const textEncoder = new TextEncoder();

/**
 * The sync streams of a handler. A write only marks the subscriptions that it changes. In a later turn of the event
 * loop, when all of them are at the head, each channel that has one of them encodes one update.
 */
export class Hub {
  readonly encoder = new RowEncoder();
  readonly #parts: ReadParts;
  readonly #tokens: Tokens;
  readonly #subscriptionParts: SubscriptionParts;
  /** Those that new requests can share, by the key of their query. */
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #channels = new Map<string, Channel>();
  readonly #channelsOf = new SetMap<Subscription, Channel>();
  readonly #channelOf = new Map<Connection, Channel>();
  /** By `sessionId`. */
  readonly #reporting = new SetMap<string, Connection>();
  readonly #changed = new Set<Subscription>();
  readonly #advanced = new Set<Connection>();
  /** Counts batches and new subscriptions. The limits on work hold for each round. */
  #round = 0;
  #isScheduled = false;
  /** The open requests, each with what must be done when it ends. */
  readonly #requests = new Map<RequestContext, (() => void)[]>();
  #batches: { unsubscribe(): void } | undefined;
  #cancelHeartbeat: (() => void) | undefined;

  constructor(parts: ReadParts, tokens: Tokens) {
    this.#parts = parts;
    this.#tokens = tokens;
    const onChange = (subscription: Subscription): void => this.#mark(this.#changed, subscription);
    this.#subscriptionParts = { store: parts.store, encoder: this.encoder, onChange, report: this.report };
  }

  /** What the client is told about the failure of one subscription. */
  readonly report = (error: unknown): Problem => {
    const problem = problemOf(error);
    if (problem.status === 500) this.#parts.onError(error);
    return problem;
  };

  /** Call first for each request. Without requests, the hub has no timer and does not follow the store. */
  enter(context: RequestContext): void {
    context.signal.throwIfAborted();
    if (this.#requests.size === 0) {
      const end = (reason: unknown): void => this.#endAll(reason);
      const batches = this.#parts.store.changes({ markers: true, label: 'sync' });
      this.#batches = batches.subscribe({
        next: (one) => this.#see(one),
        error: end,
        complete: () => end(closedError()),
      });
      this.#scheduleHeartbeat();
    }
    this.#requests.set(context, []);
    context.signal.addEventListener('abort', () => this.#leave(context));
  }

  /** Finds or starts the subscription for a query, and keeps it until the request ends. */
  subscribe(query: UserQuery, context: RequestContext): Subscription {
    const known = this.#subscriptions.get(query.key);
    const subscription = known !== undefined && known.problem === undefined ? known : this.#start(query);
    subscription.users++;
    this.#requests.get(context)!.push(() => {
      if (--subscription.users > 0) return;
      subscription.stop();
      this.#changed.delete(subscription);
      if (this.#subscriptions.get(query.key) === subscription) this.#subscriptions.delete(query.key);
    });
    return subscription;
  }

  /** Sends the first update, and later ones until the request ends. @param held the rows that the client has */
  join(connection: Connection, slots: readonly Slot[], held: readonly RowSet[] | undefined): void {
    this.#flush();
    const { user, signal } = connection.context;
    signal.throwIfAborted();
    const key = Channel.keyOf(slots);
    const channel = this.#channels.get(key) ?? new Channel(slots, this.#tokens);
    const sessions = connection.clients.map((client) => sessionId([String(user.id), client]));
    this.#channels.set(key, channel);
    this.#channelOf.set(connection, channel);
    channel.connections.add(connection);
    for (const subscription of channel.subscriptions) this.#channelsOf.add(subscription, channel);
    for (const id of sessions) this.#reporting.add(id, connection);
    this.#requests.get(connection.context)!.push(() => {
      for (const id of sessions) this.#reporting.delete(id, connection);
      this.#channelOf.delete(connection);
      this.#advanced.delete(connection);
      channel.connections.delete(connection);
      if (channel.connections.size > 0) return;
      this.#channels.delete(key);
      for (const subscription of channel.subscriptions) this.#channelsOf.delete(subscription, channel);
    });
    this.#parts.store.read((view) => {
      connection.send(bytesOf(channel.first(connection, positionOf(view), held) + connection.takeApplied(view)));
    });
  }

  #leave(context: RequestContext): void {
    for (const cleanup of this.#requests.get(context)!) cleanup();
    this.#requests.delete(context);
    if (this.#requests.size > 0) return;
    this.#batches!.unsubscribe();
    this.#cancelHeartbeat!();
    this.encoder.forget();
  }

  #start(query: UserQuery): Subscription {
    const meter = new WorkMeter(query.limits, () => this.#round);
    const subscription = new Subscription(this.#round, query, meter, this.#subscriptionParts);
    this.#round++;
    this.#subscriptions.set(query.key, subscription);
    return subscription;
  }

  #see(item: AnyBatch | Marker): void {
    this.#round++;
    if (!('marker' in item)) {
      for (const { table, key } of item.changes)
        if (table === SESSIONS) for (const one of this.#reporting.get(sessionId(key))) this.#mark(this.#advanced, one);
    } else if (item.marker === 'reset')
      this.#endAll(new ProblemError(503, { code: 'LineageChanged', detail: 'the store was restored', retryAfter: 1 }));
  }

  #mark<A>(set: Set<A>, item: A): void {
    set.add(item);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void host.pause().then(() => {
      this.#isScheduled = false;
      return this.#flush();
    });
  }

  #flush(): void {
    if (this.#changed.size + this.#advanced.size === 0) return;
    const changed = [...this.#changed];
    this.#changed.clear();
    try {
      for (const subscription of changed) subscription.refresh();
      const channels = new Set(changed.flatMap((subscription) => [...this.#channelsOf.get(subscription)]));
      this.#parts.store.read((view) => this.#send(channels, view));
    } catch (error) {
      // Some connections have missed an update.
      this.#endAll(error);
    }
    for (const subscription of changed) subscription.settle();
  }

  #send(channels: ReadonlySet<Channel>, view: Position): void {
    const position = positionOf(view);
    for (const channel of channels) {
      const update = channel.delta(position);
      if (update === undefined) continue;
      const shared = bytesOf(update);
      for (const connection of channel.connections)
        connection.send(this.#advanced.delete(connection) ? bytesOf(update + connection.takeApplied(view)) : shared);
    }
    for (const connection of this.#advanced) {
      this.#advanced.delete(connection);
      const applied = connection.takeApplied(view);
      if (applied !== '') connection.send(bytesOf(this.#channelOf.get(connection)!.empty('delta', position) + applied));
    }
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = startTimer(HEARTBEAT_MS, () => {
      this.#scheduleHeartbeat();
      this.#flush();
      this.encoder.forget();
      const { lineage, head } = this.#parts.store;
      for (const channel of this.#channels.values()) {
        const heartbeat = bytesOf(channel.empty('heartbeat', { lineage, offset: head }));
        for (const connection of channel.connections) connection.send(heartbeat);
      }
    });
  }

  #endAll(reason: unknown): void {
    for (const context of this.#requests.keys()) context.abort(reason);
  }
}

/** @param key of a row of the sessions table */
function sessionId(key: unknown): string {
  return JSON.stringify(key);
}

function bytesOf(update: OpenUpdate): Uint8Array {
  return textEncoder.encode(`${update}}\n`);
}
