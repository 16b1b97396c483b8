// The connections that have the same subscriptions under the same rules, and the same versions of them. They all get
// the same bytes.
//
// Invariants:
// - An update goes from one whole state to another: its versions and its `applied` are of one state of the timeline.
// - It is queued for all connections at once. So `state` is what each of them has, or will have without further work.
// - One job at a time works on a channel. What happens meanwhile is the subject of the next one.
// - No update is queued of a state before an erasure that has happened. A connection that still has one ends.

import type { Steps } from '../../../core/facade.js';
import type { SyncStart } from '../../protocol/sync.js';
import { Output } from '../resources/output.js';
import type { ServerParts } from '../route.js';
import type { Connection, Message } from './connection.js';
import type { Feed } from './feed.js';
import type { Version } from './live-query.js';
import { Subscription } from './subscription.js';
import type { Tokens } from './tokens.js';
import { UpdateWriter, type ClientState } from './update-writer.js';

/** A subscription of a request, or the version with the reason why its query was refused. */
export type Slot = Subscription | Version;

/** The sockets are written to after this many connections, so that this counts towards the time slice. */
const WOKEN_AT_ONCE = 16;

const encoder = new TextEncoder();

export interface ChannelParts extends ServerParts {
  readonly feed: Feed;
  readonly tokens: Tokens;
  /** Called when a channel is up to date, and has no job. */
  readonly onIdle: (channel: Channel) => void;
}

export class Channel {
  readonly connections = new Set<Connection>();
  readonly subscriptions: readonly Subscription[];
  /** Equal for channels with the same slots. */
  readonly key: string;
  /** Undefined before the first update. */
  state: ClientState | undefined;
  readonly #slots: readonly Slot[];
  readonly #parts: ChannelParts;
  readonly #writer: UpdateWriter;
  /** Those that get the next update even if it has no changes. */
  #reporting = new Set<Connection>();
  /** True while it has a job, which at first is that of its request. */
  #isBusy = true;
  #needsUpdate = false;

  constructor(slots: readonly Slot[], parts: ChannelParts) {
    this.subscriptions = slots.filter((slot) => slot instanceof Subscription);
    this.key = JSON.stringify(slots.map((slot) => (slot instanceof Subscription ? slot.id : slot)));
    this.#slots = slots;
    this.#parts = parts;
    const digest = parts.tokens.digestOf(slots.map((slot) => (slot instanceof Subscription ? slot.query.key : '')));
    this.#writer = new UpdateWriter(digest, parts.scheduler, parts.tokens);
  }

  /** Sends the first update to its one connection. @param held what the client has; undefined if that is not known */
  *start(
    connection: Connection,
    tables: SyncStart['versions'],
    held: () => readonly Version[] | undefined,
  ): Steps<void> {
    this.#reporting.add(connection);
    yield* this.#update((output, to) =>
      this.#writer.writeFirst(output, held(), to, this.#startOf(connection, to.versions, tables)),
    );
  }

  /** Schedules an update. @param connection gets it even if it has no changes */
  markStale(connection?: Connection): void {
    if (connection !== undefined) this.#reporting.add(connection);
    this.#needsUpdate = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    const write = (output: Output, to: ClientState) => this.#writer.writeDelta(output, this.state!, to);
    void this.#parts.scheduler.run(this.#queueKey(), this.#update(write));
  }

  /** True if both are up to date, so that their connections can be in one channel. */
  canMerge(other: Channel): boolean {
    const isIdle = !this.#isBusy && !other.#isBusy;
    return (
      isIdle &&
      this.state!.versions.every(
        (one, i) => !(this.#slots[i] instanceof Subscription) || one === other.state!.versions[i],
      )
    );
  }

  *sendHeartbeat(): Steps<void> {
    if (this.state === undefined) return;
    this.moveOnIfIdle();
    // An update follows.
    if (this.state.moment.stamp.wasErased) return;
    const message = this.#messageOf([], `${this.#writer.head('heartbeat', this.state)}}\n`);
    for (const connection of this.connections) connection.add(message);
    yield* wake([...this.connections]);
  }

  /** Without a job, its versions are those of the newest state. */
  moveOnIfIdle(): void {
    if (!this.#isBusy) this.state = { moment: this.#parts.feed.newest.moment, versions: this.state!.versions };
  }

  /** A channel of several users has a queue of its own, so that it does not wait for the other work of one of them. */
  #queueKey(): unknown {
    const [first] = this.connections;
    for (const { context } of this.connections) if (context.userId !== first!.context.userId) return this;
    return first && updatesOf(first.context.userId);
  }

  /** @param write returns false if the message has no changes */
  *#update(write: (output: Output, to: ClientState) => Steps<boolean | void>): Steps<void> {
    try {
      while (this.connections.size > 0 && !(yield* this.#attempt(write))) {
        yield;
        yield* this.#parts.feed.catchUp();
      }
    } catch (error) {
      for (const { context } of this.connections) context.abort(error);
    }
    this.#isBusy = false;
    this.#parts.feed.trimSoon();
    if (this.connections.size === 0) return;
    if (this.#needsUpdate) this.markStale();
    else this.#parts.onIdle(this);
  }

  /** Returns false if the state that it has begun with is lost, or must not be shown. */
  *#attempt(write: (output: Output, to: ClientState) => Steps<boolean | void>): Steps<boolean> {
    const { feed, memory } = this.#parts;
    const { moment, view } = feed.newest;
    const reporting = this.#reporting;
    this.#reporting = new Set();
    this.#needsUpdate = false;
    for (const connection of reporting) if (this.connections.has(connection)) connection.readApplied(view);
    const found = (yield* Subscription.versionsOf(this.subscriptions))?.values();
    if (found !== undefined) {
      const to = {
        moment,
        versions: this.#slots.map((slot) => (slot instanceof Subscription ? found.next().value! : slot)),
      };
      using charge = memory.charge();
      const output = new Output(charge, () => this.connections.forEach(({ context }) => charge.share(context)));
      const hasChanges = (yield* write(output, to)) !== false;
      if (!moment.stamp.wasErased) {
        charge.release();
        yield* this.#send(output, to, hasChanges ? this.connections : reporting);
        return true;
      }
    }
    for (const connection of reporting) this.#reporting.add(connection);
    return false;
  }

  *#send({ chunks, rest }: Output, to: ClientState, receivers: ReadonlySet<Connection>): Steps<void> {
    this.state = to;
    const connections = [...receivers].filter((connection) => this.connections.has(connection));
    let shared: Message | undefined;
    for (const connection of connections) {
      const applied = connection.takeApplied();
      if (applied !== '') connection.add(this.#messageOf(chunks, `${rest}${applied}}\n`));
      else connection.add((shared ??= this.#messageOf(chunks, `${rest}}\n`)));
    }
    yield* wake(connections);
  }

  #messageOf(first: readonly Uint8Array[], end: string): Message {
    const chunks = [...first, encoder.encode(end)];
    const charge = this.#parts.memory.charge();
    charge.add(chunks.reduce((sum, { length }) => sum + length, 0));
    return { chunks, charge, stamp: this.state!.moment.stamp };
  }

  #startOf(connection: Connection, versions: readonly Version[], tables: SyncStart['versions']): SyncStart {
    const hidden = this.subscriptions.flatMap(({ query }) => query.hidden);
    return {
      stream: connection.id,
      revision: connection.revision,
      owner: this.#parts.tokens.ownerOf(connection.context.user, this.#writer.digest),
      served: versions.map(({ rows, result }) => (rows ? 'rows' : result ? 'result' : 'failed')),
      hidden: Object.fromEntries(hidden.filter(([, fields]) => fields.length > 0)),
      versions: tables,
    };
  }
}

/** A user's updates have a queue of their own, so that they go on during a long request. No id has a lone surrogate. */
function updatesOf(userId: string): string {
  return `\ud800${userId}`;
}

function* wake(connections: readonly Connection[]): Steps<void> {
  for (const [i, connection] of connections.entries()) {
    connection.wake();
    if (i % WOKEN_AT_ONCE === WOKEN_AT_ONCE - 1) yield;
  }
}
