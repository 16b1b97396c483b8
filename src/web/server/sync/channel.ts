// A channel groups the connections that have the same subscriptions, access rules and result versions. An update is
// encoded once for all of them.
//
// Invariants:
// - An update leads to one state of the timeline: its versions and its `applied` both come from that state.
// - An update is queued for all connections together, so each client has `state` once it has read its queue.
// - One job at a time updates a channel. The next job handles the changes that arrive meanwhile.
// - After an erasure, no update to an earlier state is queued. A connection that still has one in its queue ends.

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

/** One query of a request: its subscription or, if the query was refused, a version with the problem. */
export type Slot = Subscription | Version;

/** Connections woken between two yields, so that their socket writes count towards the time slice. */
const WAKES_PER_YIELD = 16;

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
  /** The connections that get the next update even if it has no changes. */
  #reporting = new Set<Connection>();
  /** True during an update, including the initial one. */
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
    this.advanceIfIdle();
    // No heartbeat for a state before an erasure: the erasure causes an update instead.
    if (this.state.position.stamp.wasErased) return;
    const message = this.#messageOf([], `${this.#writer.head('heartbeat', this.state)}}\n`);
    for (const connection of this.connections) connection.add(message);
    yield* wake([...this.connections]);
  }

  /** An idle channel is current, so only its position advances. */
  advanceIfIdle(): void {
    if (!this.#isBusy) this.state = { position: this.#parts.feed.newest.position, versions: this.state!.versions };
  }

  /** A channel of several users gets its own scheduler queue, so that one user's work cannot delay the others. */
  #queueKey(): unknown {
    const [first] = this.connections;
    for (const { context } of this.connections) if (context.userId !== first!.context.userId) return this;
    return first && updateQueueOf(first.context.userId);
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

  /** Tries to send one update. Returns false if its state was dropped, or an erasure ran meanwhile. */
  *#attempt(write: (output: Output, to: ClientState) => Steps<boolean | void>): Steps<boolean> {
    const { feed, memory } = this.#parts;
    const { position, view } = feed.newest;
    const reporting = this.#reporting;
    this.#reporting = new Set();
    this.#needsUpdate = false;
    for (const connection of reporting) if (this.connections.has(connection)) connection.readReport(view);
    const found = (yield* Subscription.versionsOf(this.subscriptions))?.values();
    if (found !== undefined) {
      const to = {
        position,
        versions: this.#slots.map((slot) => (slot instanceof Subscription ? found.next().value! : slot)),
      };
      using charge = memory.charge();
      const output = new Output(charge, () => this.connections.forEach(({ context }) => charge.share(context)));
      const hasChanges = (yield* write(output, to)) !== false;
      if (!position.stamp.wasErased) {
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
      const report = connection.takeReport();
      if (report !== '') connection.add(this.#messageOf(chunks, `${rest}${report}}\n`));
      else connection.add((shared ??= this.#messageOf(chunks, `${rest}}\n`)));
    }
    yield* wake(connections);
  }

  #messageOf(first: readonly Uint8Array[], end: string): Message {
    const chunks = [...first, encoder.encode(end)];
    const charge = this.#parts.memory.charge();
    charge.add(chunks.reduce((sum, { length }) => sum + length, 0));
    return { chunks, charge, stamp: this.state!.position.stamp };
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

/** A separate queue, so that a long request does not delay updates. The prefix cannot occur in a user id. */
function updateQueueOf(userId: string): string {
  return `\ud800${userId}`;
}

function* wake(connections: readonly Connection[]): Steps<void> {
  for (const [i, connection] of connections.entries()) {
    connection.wake();
    if (i % WAKES_PER_YIELD === WAKES_PER_YIELD - 1) yield;
  }
}
