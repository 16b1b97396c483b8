import type { Steps } from '../../../core/facade.js';
import type { Condition } from '../../../query/facade.js';
import type { SyncRequest } from '../../protocol/sync.js';
import { linksIn } from '../access/restrict.js';
import { Rights } from '../access/rights.js';
import { UserQuery } from '../access/user-query.js';
import type { Reply } from '../http/exchange.js';
import { ProblemError } from '../http/problems.js';
import { catchUp } from '../reads/catch-up.js';
import { positionOf } from '../reads/read-parts.js';
import { NDJSON, streamReply } from '../reads/stream-formats.js';
import { ClientTables } from '../releases/client-tables.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import type { Slot } from './channel.js';
import { Connection } from './connection.js';
import type { Hub, Interest } from './hub.js';
import { textBytesOf, type Version } from './live-query.js';
import { canResumeFrom, heldRows, type HeldRows, type ResumeParts, type Resumer } from './resume.js';
import { Subscription } from './subscription.js';
import { claimsOf } from './tokens.js';
import { firstDeltaBytes } from './update-writer.js';

const CHANGED: Reply = {
  status: 200,
  headers: { 'content-type': NDJSON.type },
  body: NDJSON.write({ type: 'changed' }),
};

/** Handles one sync request: changes the subscriptions of an open stream, or opens a new one. */
export class SyncOpening {
  readonly #parts: ResumeParts;
  readonly #hub: Hub;
  readonly #context: RequestContext;
  readonly #request: SyncRequest;
  readonly #rights: Rights;
  readonly #charges: Charge[] = [];
  #client: ClientTables | undefined;

  constructor(parts: ResumeParts, hub: Hub, context: RequestContext, request: SyncRequest) {
    this.#parts = parts;
    this.#hub = hub;
    this.#context = context;
    this.#request = request;
    this.#rights = new Rights(parts.policy, context.user);
  }

  async answer(): Promise<Reply> {
    const context = this.#context;
    const { replaces, resume } = this.#request;
    const interest = await context.run(this.#subscribe());
    if (replaces && (await this.#runToCompletion(this.#change(interest)))) return CHANGED;
    // Catch up even if the token cannot be verified here: a client refuses a state older than its own.
    if (resume) await catchUp(this.#parts.store, context, positionOf(claimsOf(resume.token)));
    const connection = new Connection(context);
    await this.#runToCompletion(this.#open(connection, interest));
    context.check();
    return streamReply(NDJSON, connection);
  }

  /** Runs a job on a channel. It is not aborted with the request, but stops when the channel has no connections. */
  #runToCompletion<A>(steps: Steps<A>): Promise<A> {
    return this.#parts.scheduler.run(this.#context.userId, steps);
  }

  /** Reads the new results. Meanwhile, a stream that is being changed keeps its old subscriptions. */
  *#subscribe(): Steps<Interest> {
    const { subscriptions, clients = [], definitions } = this.#request;
    this.#client = ClientTables.read(definitions, this.#parts);
    yield* this.#hub.feed.catchUp();
    const slots: Slot[] = [];
    try {
      for (const data of subscriptions) {
        yield;
        const slot = this.#slotOf(data);
        slots.push(slot instanceof Subscription && !slot.hasVersion ? yield* this.#read(slot, slots) : slot);
      }
    } finally {
      this.#releaseCharges();
    }
    return { slots, clients, histories: this.#rulesOfHistories(slots), versions: this.#client?.versions };
  }

  /** The rules that read related rows, of the subscribed tables whose histories the client shows. */
  #rulesOfHistories(slots: readonly Slot[]): Map<string, Condition> {
    const names = new Set(this.#request.histories);
    const rules = new Map<string, Condition>();
    for (const { query } of slots.filter((slot) => slot instanceof Subscription)) {
      for (const table of query.tables) {
        const { where } = this.#rights.of(table);
        if (names.has(query.translationOf(table)?.name ?? table) && linksIn(where).length > 0) rules.set(table, where);
      }
    }
    return rules;
  }

  /** Reads a subscription, and reserves its part of the first message. If that is too large, only this slot fails. */
  *#read(subscription: Subscription, earlier: readonly Slot[]): Steps<Slot> {
    const [version = {}] = (yield* Subscription.versionsOf([subscription])) ?? [];
    try {
      this.#charge().add(textBytesOf(version));
      return subscription;
    } catch (error) {
      if (!(error instanceof ProblemError) || error.problem.retryAfter !== undefined) throw error;
      const kept = earlier.filter((slot) => slot instanceof Subscription);
      this.#hub.subscriptions.holdOnly(kept, this.#context);
      return { problem: error.problem };
    }
  }

  #slotOf(data: unknown): Slot {
    let query: UserQuery;
    try {
      query = this.#queryOf(data);
    } catch (error) {
      return { problem: this.#hub.report(error) };
    }
    return this.#hub.subscriptions.subscribe(query, this.#context);
  }

  #queryOf(data: unknown): UserQuery {
    return new UserQuery(data, this.#rights, this.#parts.limits, this.#client);
  }

  *#change(interest: Interest): Steps<boolean> {
    yield* this.#hub.feed.catchUp();
    return yield* this.#hub.change(this.#request.replaces!, this.#context, interest);
  }

  *#open(connection: Connection, interest: Interest): Steps<void> {
    const { resume, replaces } = this.#request;
    const subscriptions = interest.slots.filter((slot) => slot instanceof Subscription);
    try {
      if (this.#context.signal.aborted) return;
      let held = resume && (yield* heldRows(this.#parts, resume, this.#resumer(subscriptions)));
      if (held && !(yield* this.#hasRoomForDelta(held, subscriptions))) held = undefined;
      yield* this.#hub.feed.catchUp();
      yield* this.#hub.open(connection, interest, () => this.#baseOfDelta(held));
      if (replaces) this.#hub.catchUp(connection);
    } finally {
      this.#releaseCharges();
    }
  }

  /** The old rows stay in memory while a delta is written, so a whole state can fit where a delta does not. */
  *#hasRoomForDelta({ sets }: HeldRows, subscriptions: readonly Subscription[]): Steps<boolean> {
    yield* this.#hub.feed.catchUp();
    const versions = yield* Subscription.versionsOf(subscriptions);
    if (versions === undefined) return true;
    const bytes = yield* firstDeltaBytes(this.#parts.scheduler, sets, versions);
    try {
      using room = this.#charge();
      room.add(bytes);
      return true;
    } catch (error) {
      if (error instanceof ProblemError) return false;
      throw error;
    }
  }

  /**
   * Returns what the client holds. If it needs a whole state, releases the memory of its old rows instead. Called at
   * each attempt, since an erasure may come in between.
   */
  #baseOfDelta(held: HeldRows | undefined): readonly Version[] | undefined {
    if (held && canResumeFrom(held.position, this.#parts.store)) return held.sets.map((rows) => ({ rows }));
    this.#releaseCharges();
    return undefined;
  }

  #resumer(subscriptions: readonly Subscription[]): Resumer {
    const { user, signal } = this.#context;
    return {
      user,
      signal,
      charge: () => this.#charge(),
      queryOf: (data) => this.#queryOf(data),
      rowSetOf: ({ key }) => subscriptions.find(({ query }) => query.key === key)?.rowSet,
    };
  }

  /** A charge whose refusal does not end the request. */
  #charge(): Charge {
    const charge = this.#parts.memory.charge(() => undefined).share(this.#context);
    this.#charges.push(charge);
    return charge;
  }

  #releaseCharges(): void {
    for (const charge of this.#charges.splice(0)) charge.release();
  }
}
