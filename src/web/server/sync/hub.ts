// The open sync streams of a handler. It exists from the first sync request until the last one has ended.
//
//   commit ──► Feed ── routes a step ──► Subscription ◄── asks for a version ── Channel ── queues ──► Connection
//
// Invariants:
// - During a commit, the feed only buffers the batch. All other work runs as jobs of the scheduler.
// - A connection is in exactly one channel, and its client has that channel's state once it has read its messages.
// - A connection gets a channel of its own when it opens or changes its subscriptions. Channels with the same
//   subscriptions merge when they have the same versions.
// - Each step marks the channels that it may affect as stale. So an idle channel is up to date at `feed.newest`.
// - A subscription runs as long as a request holds it: a stream, or one that is about to change a stream.

import { equalPlain, SESSIONS, startTimer, type Steps } from '../../../core/facade.js';
import type { Condition } from '../../../query/facade.js';
import { internalsOf, PAST } from '../../../store/facade.js';
import type { Problem } from '../../protocol/problem.js';
import type { SyncReplaces, SyncStart } from '../../protocol/sync.js';
import { heartbeatMs } from '../heartbeat.js';
import { closedError, ProblemError, problemOf } from '../http/problems.js';
import { CATCH_UP_MS } from '../reads/catch-up.js';
import type { RequestContext } from '../request-context.js';
import { StoreStates } from '../resources/store-states.js';
import type { ServerParts } from '../route.js';
import { Channel, type ChannelParts, type Slot } from './channel.js';
import type { Connection } from './connection.js';
import { Feed, type FeedListener } from './feed.js';
import type { Version } from './live-query.js';
import { RevocationWatch } from './revocation-watch.js';
import { RowEncoder } from './row-encoder.js';
import { SetMap } from './set-map.js';
import type { Subscription } from './subscription.js';
import { Subscriptions } from './subscriptions.js';
import type { Step } from './timeline.js';
import type { Tokens } from './tokens.js';

/** What a request asks to be sent. */
export interface Interest {
  readonly slots: readonly Slot[];
  readonly clients: readonly string[];
  /** The rules that can hide the client's open histories, by table. */
  readonly histories: ReadonlyMap<string, Condition>;
  readonly versions: SyncStart['versions'];
}

export class Hub implements FeedListener {
  readonly encoder = new RowEncoder();
  readonly feed: Feed;
  readonly subscriptions: Subscriptions;
  readonly #parts: ChannelParts;
  readonly #requests = new Set<RequestContext>();
  readonly #channels = new Set<Channel>();
  /** The most recently idle channel for each key. */
  readonly #mergeable = new Map<string, Channel>();
  readonly #channelsOf = new SetMap<Subscription, Channel>();
  readonly #channelOf = new Map<Connection, Channel>();
  /** The connections, by the id of their user. */
  readonly #connectionsOf = new SetMap<string, Connection>();
  /** Connections that report every new position, because their clients wait for the position of a replaced stream. */
  readonly #catchingUp = new Set<Connection>();
  readonly #watches = new Map<Connection, RevocationWatch>();
  #store: { unsubscribe(): void } | undefined;
  #cancelHeartbeat: (() => void) | undefined;

  constructor(parts: ServerParts, tokens: Tokens) {
    const feed = (this.feed = new Feed(parts, this));
    this.#parts = { ...parts, feed, tokens, onIdle: (channel) => this.#merge(channel) };
    const subscriptionParts = { ...parts, feed, encoder: this.encoder, report: this.report };
    this.subscriptions = new Subscriptions(subscriptionParts, feed.router, (one) => this.onLost(one));
    this.#scheduleHeartbeat();
  }

  get hasEnded(): boolean {
    return this.#requests.size === 0;
  }

  /** What the client is told about the failure of one subscription. */
  readonly report = (error: unknown): Problem => {
    const problem = problemOf(error);
    if (problem.status === 500) this.#parts.onError(error);
    try {
      internalsOf(this.#parts.store)[PAST]?.().checkRebuild(error);
    } catch {
      return { ...problem, reason: 'RebuildFailed', detail: 'the query needs a projection whose build has failed' };
    }
    return problem;
  };

  /** Call first for each request, which must not have ended. */
  enter(context: RequestContext): void {
    this.#requests.add(context);
    context.signal.addEventListener('abort', () => this.#leave(context));
    this.#store ??= StoreStates.observe(this.#parts.store, { complete: () => this.onEnd(closedError()) });
  }

  /** Sends the first update, and later ones until the request ends. @param held what the client has, if known */
  *open(connection: Connection, interest: Interest, held: () => readonly Version[] | undefined): Steps<void> {
    const { signal, user } = connection.context;
    const userId = String(user.id);
    if (signal.aborted) return;
    this.#connectionsOf.add(userId, connection);
    signal.addEventListener('abort', () => {
      this.#connectionsOf.delete(userId, connection);
      this.#catchingUp.delete(connection);
      this.#watches.delete(connection);
      this.#detach(connection);
      connection.close();
    });
    yield* this.#start(connection, interest, held);
  }

  /** The connection that a request may change. Its login must be the same, since the access rules depend on that. */
  #find({ stream, revision }: SyncReplaces, { user }: RequestContext): Connection | undefined {
    const connection = [...this.#connectionsOf.get(String(user.id))].find(({ id }) => id === stream);
    const isNewer = revision > (connection?.revision ?? -1);
    return isNewer && equalPlain(connection?.context.user, user) ? connection : undefined;
  }

  /** Gives an open connection other subscriptions. Returns false if this process does not hold it. */
  *change(replaces: SyncReplaces, context: RequestContext, interest: Interest): Steps<boolean> {
    const connection = context.signal.aborted ? undefined : this.#find(replaces, context);
    if (connection === undefined) return false;
    const { versions } = this.#channelOf.get(connection)!.state!;
    connection.revision = replaces.revision;
    this.#detach(connection);
    yield* this.#start(connection, interest, () => versions);
    return true;
  }

  /** Call for a connection that replaces a stream, which may have advanced since the request was sent. */
  catchUp(connection: Connection): void {
    const { signal } = connection.context;
    if (signal.aborted) return;
    this.#catchingUp.add(connection);
    signal.addEventListener(
      'abort',
      startTimer(CATCH_UP_MS, () => this.#catchingUp.delete(connection)),
    );
    const channel = this.#channelOf.get(connection)!;
    if (channel.state!.position.offset < this.feed.newest.position.offset) channel.markStale(connection);
  }

  onStep(step: Step, hasErased: boolean): void {
    const { changes } = step;
    for (const watch of this.#watches.values()) watch.noteStep(step);
    for (const subscription of this.feed.lagging) this.onLost(subscription);
    for (const { key } of changes.get(SESSIONS) ?? []) {
      const [user, client] = key as readonly [string, string];
      for (const connection of this.#connectionsOf.get(user))
        if (connection.advance(client)) this.#forceUpdate(connection);
    }
    // Clients also cache histories, so an erasure is reported to all of them.
    for (const connection of hasErased ? this.#channelOf.keys() : this.#catchingUp) this.#forceUpdate(connection);
    if (hasErased) this.encoder.forget();
  }

  onGap(): void {
    for (const subscription of this.subscriptions.all) subscription.forget();
    for (const connection of this.#channelOf.keys()) {
      connection.advanceAll(this.feed.newest.view);
      if (this.#watches.has(connection)) connection.noteRevocation();
      this.#forceUpdate(connection);
    }
    this.encoder.forget();
  }

  onLost(subscription: Subscription): void {
    for (const channel of this.#channelsOf.get(subscription)) channel.markStale();
  }

  onEnd(reason: unknown = restoredError()): void {
    for (const context of this.#requests) context.abort(reason);
  }

  #forceUpdate(connection: Connection): void {
    this.#channelOf.get(connection)!.markStale(connection);
  }

  *#start(connection: Connection, interest: Interest, held: () => readonly Version[] | undefined) {
    const { slots, clients, histories, versions } = interest;
    const channel = new Channel(slots, this.#parts);
    this.#channels.add(channel);
    for (const subscription of channel.subscriptions) this.#channelsOf.add(subscription, channel);
    this.#attach(connection, channel);
    connection.reportOn(clients, this.feed.newest.view);
    this.#watchHistories(connection, histories);
    this.subscriptions.holdOnly(channel.subscriptions, connection.context);
    yield* channel.start(connection, versions, held);
  }

  #watchHistories(connection: Connection, rules: Interest['histories']): void {
    if (rules.size === 0) return void this.#watches.delete(connection);
    const onRevoked = (): void => {
      connection.noteRevocation();
      this.#channelOf.get(connection)?.markStale(connection);
    };
    const watch = this.#watches.get(connection) ?? new RevocationWatch(this.#parts, connection.context, onRevoked);
    this.#watches.set(connection, watch);
    if (watch.watch(rules)) connection.noteRevocation();
  }

  #merge(channel: Channel): void {
    const other = this.#mergeable.get(channel.key) ?? channel;
    const canMerge = other !== channel && other.canMerge(channel);
    const [small, large] = other.connections.size < channel.connections.size ? [other, channel] : [channel, other];
    this.#mergeable.set(channel.key, canMerge ? large : channel);
    if (!canMerge) return;
    large.advanceIfIdle();
    for (const connection of small.connections) {
      this.#detach(connection);
      this.#attach(connection, large);
    }
  }

  #attach(connection: Connection, channel: Channel): void {
    this.#channelOf.set(connection, channel);
    channel.connections.add(connection);
  }

  #detach(connection: Connection): void {
    const channel = this.#channelOf.get(connection)!;
    this.#channelOf.delete(connection);
    channel.connections.delete(connection);
    if (channel.connections.size > 0) return;
    this.#channels.delete(channel);
    if (this.#mergeable.get(channel.key) === channel) this.#mergeable.delete(channel.key);
    for (const subscription of channel.subscriptions) this.#channelsOf.delete(subscription, channel);
  }

  #leave(context: RequestContext): void {
    this.subscriptions.holdOnly([], context);
    this.#requests.delete(context);
    if (!this.hasEnded) return;
    this.#store?.unsubscribe();
    this.#cancelHeartbeat!();
    this.feed.close();
    this.encoder.forget();
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = startTimer(heartbeatMs(), () => {
      this.#scheduleHeartbeat();
      this.encoder.forget();
      this.#parts.scheduler.run(this, this.#sendHeartbeats()).catch((error: unknown) => this.onEnd(error));
    });
  }

  *#sendHeartbeats(): Steps<void> {
    yield* this.feed.catchUp();
    for (const channel of Array.from(this.#channels)) {
      yield* channel.sendHeartbeat();
      yield;
    }
  }
}

function restoredError(): ProblemError {
  return new ProblemError(503, { code: 'LineageChanged', detail: 'the store was restored', retryAfter: 1 });
}
