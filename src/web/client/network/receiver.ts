// Keeps a client's state up to date, with one stream for all its queries.
//
// Invariants:
// - At most one request is on its way, and a change of the queries never aborts it. The open stream goes on until that
//   request has changed it, or has brought the first update of a new one.
// - The client never shows a state that is older than one that it has shown of the same lineage.
// - A state tells which of the stored commands it includes. So a stream reports on the tabs that have commands in the
//   queue, and on any other tab of the user whose commands have run lately or run while it is open.
// - Only an answer to `sync` deletes the rows of a store that is refused, so a late answer cannot delete newer ones.
// - If the server refuses the client's store, the client deletes its rows but keeps its commands, because the user may
//   be granted the store later.

import { backoffMs, type Backoff, type Tables } from '../../../core/facade.js';
import { ANY_CLIENT, CLIENTS_MAX, type SyncRequest } from '../../protocol/sync.js';
import type { ClientDefinitions } from './client-definitions.js';
import type { ClientStatus } from '../client-types.js';
import type { CommandQueue } from '../queue/command-queue.js';
import type { ClientReplica } from '../local/replica.js';
import { RetryLoop, type Attempt } from './retry-loop.js';
import { isOlder, resumeFrom, type ServerState, type Subscribed } from '../local/server-state.js';
import type { ClientStorage } from '../storage/storage.js';
import { StreamPermit } from './stream-permit.js';
import type { Subscriptions } from '../subscriptions.js';
import { SyncStream, type Update } from './sync-stream.js';
import { isUnreadable, noStoreOf, rowsDoNotFit, serverIsBehind, ServerError } from './transport.js';

/** The pauses between requests for a query whose projection is being rebuilt. */
const STALE_BACKOFF: Backoff = { firstMs: 250, maxMs: 2000, jitter: 'equal' };

/**
 * An update runs the waiting commands again. If those are more than this, it is delayed, and merged with the updates
 * that arrive meanwhile. Otherwise, sending a queue would take quadratic time.
 */
const PROMPT_RERUNS_MAX = 500;

/** The delay for each command that runs again, in ms: several times what a run takes, and a second for a full queue. */
const RERUN_DELAY_MS = 0.1;

export interface ReceiverParts {
  readonly url: string | URL;
  readonly tables: Tables;
  readonly definitions: ClientDefinitions;
  readonly subscriptions: Subscriptions;
  readonly replica: ClientReplica;
  readonly queue: CommandQueue;
  readonly storage: ClientStorage | undefined;
  /** Called after each update, and after each failure. */
  readonly onChange: (isOnline: boolean) => void;
  readonly onError: (error: unknown) => void;
}

export class Receiver {
  readonly loop: RetryLoop;
  /** Set from a refusal of the store until the next state. */
  noStore: ClientStatus['noStore'];
  readonly #parts: ReceiverParts;
  readonly #permit: StreamPermit;
  #stream: SyncStream | undefined;
  /** The keys of the queries that the stream has, or will have after the last change; undefined if not known. */
  #keys: Set<string> | undefined;
  /** The table of each open history. */
  readonly #histories: string[] = [];
  /** The `histories` of the last request. */
  #watched: readonly string[] = [];
  #revision = 0;
  #isOnline = false;
  /** False if the resume data, which repeat the queries of the last stream, have made a request too large. */
  #sendsResume = true;
  /** True if the server's log has lost its newest batches, but has kept its lineage. */
  #isRewound = false;
  /** How often in succession the server has refused a query with `ProjectionStale`. */
  #staleAnswers = 0;
  #pollTimer: ReturnType<typeof setTimeout> | undefined;
  /** Set while an update of the open stream is delayed. */
  #delayTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
    this.#permit = new StreamPermit(parts.url);
    this.loop = new RetryLoop(
      (attempt) => this.#request(attempt),
      () => this.#onProblem(),
    );
  }

  /** Begins with a new stream. */
  restart(isRewound = false): void {
    this.#isRewound ||= isRewound;
    this.stop();
    this.loop.restart();
  }

  stop(): void {
    this.loop.stop();
    this.#closeStream();
    this.#permit.release();
    clearTimeout(this.#pollTimer);
  }

  /** Call when commands were answered, or have come from other tabs. */
  noteCommands(): void {
    const { queue } = this.#parts;
    // A polling tab asks immediately for the results of its own commands.
    if (this.#stream === undefined && queue.all.some((one) => queue.isOwn(one) && one.acceptedAt !== undefined))
      this.loop.wake();
  }

  /** Asks the server to report revocations for the histories of a table, until the returned function is called. */
  watchHistory(table: string): () => void {
    this.#histories.push(table);
    this.loop.wake();
    return () => void this.#histories.splice(this.#histories.indexOf(table), 1);
  }

  #onProblem(): void {
    const { replica, storage, onChange } = this.#parts;
    const noStore = noStoreOf(this.loop.problem);
    if (noStore !== undefined) {
      this.noStore = noStore;
      this.#closeStream();
      replica.deleteRows();
      storage?.deleteRows();
    }
    onChange((this.#isOnline &&= this.#stream !== undefined));
  }

  /** Sends a sync request, unless the open stream is up to date. Returns true if another is needed at once. */
  async #request(attempt: Attempt): Promise<boolean> {
    const { signal } = attempt;
    const { replica, storage, definitions, tables } = this.#parts;
    await storage?.opened;
    signal.throwIfAborted();
    await this.#permit.renew();
    signal.throwIfAborted();
    this.#pollUnlessPermitted();
    const wanted = this.#parts.subscriptions.all;
    if (this.#fits(wanted)) return false;

    const keys = (this.#keys = new Set(wanted.map(({ key }) => key)));
    const stream = new SyncStream(definitions, tables);
    const overwritten = replica.trackChanges();
    let isDone = false;
    signal.addEventListener('abort', stream.close);
    try {
      isDone = await this.#start(stream, wanted, attempt);
      signal.throwIfAborted();
      if (!isDone || stream.isChange) return !isDone;
      stream.rebase(overwritten);
      void this.#follow(stream, attempt.succeeded);
      return false;
    } finally {
      // Without an answer, the open stream may have either the old queries or the new ones.
      if (!isDone && keys === this.#keys) this.#keys = undefined;
      replica.stopTracking(overwritten);
      signal.removeEventListener('abort', stream.close);
      if (stream !== this.#stream) stream.close();
    }
  }

  /** Reads the first message of the answer. Returns false if the request has to be made anew. */
  async #start(stream: SyncStream, wanted: readonly Subscribed[], { heard }: Attempt): Promise<boolean> {
    const base = this.#isRewound ? undefined : this.#parts.replica.state;
    if (!(await this.#open(stream, wanted, base))) return false;
    for (; stream.state === undefined && !stream.isChange; heard()) await stream.read();
    this.#sendsResume = true;
    const { state } = stream;
    if (state && isOlder(state.position, base?.position)) throw serverIsBehind();
    return true;
  }

  #fits(wanted: readonly Subscribed[]): boolean {
    const keys = this.#keys;
    if (this.#histories.some((table) => !this.#watched.includes(table))) return false;
    return this.#stream !== undefined && wanted.length === keys?.size && wanted.every(({ key }) => keys.has(key));
  }

  /** The ids of the tabs whose progress the stream must report. Tabs beyond the limit have only unsent commands. */
  #clients(): readonly string[] {
    const { queue, storage } = this.#parts;
    const others = storage ? [ANY_CLIENT, ...queue.all.map(({ client }) => client)] : [];
    return [...new Set([queue.client, ...others])].slice(0, CLIENTS_MAX);
  }

  /** Returns false if the server cannot read the request, and the next one will be smaller. */
  async #open(stream: SyncStream, wanted: readonly Subscribed[], base: ServerState | undefined): Promise<boolean> {
    const resume = this.#sendsResume && base !== undefined ? resumeFrom(base) : undefined;
    const id = this.#stream?.state?.stream;
    const revision = ++this.#revision;
    if (id !== undefined) this.#stream!.expect(revision, wanted);
    const histories = (this.#watched = [...new Set(this.#histories)]);
    const request: SyncRequest = {
      subscriptions: wanted.map(({ data }) => data),
      ...(resume && { resume }),
      ...(id !== undefined && { replaces: { stream: id, revision } }),
      clients: this.#clients(),
      ...(histories.length > 0 && { histories }),
    };
    try {
      await stream.open(request, wanted);
      return true;
    } catch (error) {
      if (!(error instanceof ServerError) || !isUnreadable(error.problem)) throw error;
      const { limit } = error.problem;
      const countMax = limit?.name === 'subscriptionsPerConnection' ? limit.value : undefined;
      if (countMax === undefined && resume !== undefined) this.#sendsResume = false;
      else if (!this.#parts.subscriptions.shed(error, countMax)) throw error;
      return false;
    }
  }

  /** Replaces the open stream, and shows the updates of the new one until it ends. */
  async #follow(stream: SyncStream, succeeded: () => void): Promise<void> {
    this.#closeStream();
    this.#stream = stream;
    try {
      this.#applyReceived(stream, succeeded);
      this.#pollUnlessPermitted();
      while (stream === this.#stream) {
        await stream.read();
        if (stream !== this.#stream) return;
        const reruns = this.#parts.replica.rerunsOn(stream.state!);
        if (reruns <= PROMPT_RERUNS_MAX) this.#applyReceived(stream);
        else this.#delayTimer ??= setTimeout(() => this.#applyDelayed(stream), reruns * RERUN_DELAY_MS);
      }
    } catch (error) {
      if (stream === this.#stream && this.#delayTimer !== undefined) this.#applyDelayed(stream);
      this.#fail(stream, error);
    }
  }

  #applyDelayed(stream: SyncStream): void {
    try {
      this.#applyReceived(stream);
    } catch (error) {
      this.#fail(stream, error);
    }
  }

  #fail(stream: SyncStream, error: unknown): void {
    if (stream !== this.#stream) return;
    this.#closeStream();
    this.loop.fail(error);
  }

  /** Applies the received updates, unless the stream is still behind the one that it replaces. */
  #applyReceived(stream: SyncStream, succeeded?: () => void): void {
    const { replica, storage, onChange, onError } = this.#parts;
    this.#cancelDelay();
    const isRewound = this.#isRewound;
    const update = !isRewound && isOlder(stream.state!.position, replica.state?.position) ? undefined : stream.take();
    if (update === undefined) return;
    try {
      replica.advance(update.state, update.rows, update.isWhole);
    } catch (error) {
      onError(error);
      throw rowsDoNotFit();
    }
    this.#isRewound = false;
    this.noStore = undefined;
    storage?.saveState(update.isWhole ? undefined : update.rows, isRewound);
    succeeded?.();
    this.#handleFailures(update);
    // A subscriber may have stopped the client.
    if (stream === this.#stream) onChange((this.#isOnline = true));
  }

  /** Ends the refused queries. Those that wait for the build of a projection are asked for again. */
  #handleFailures({ failures, state }: Update): void {
    let isStale = false;
    for (const [key, problem] of failures) {
      this.#keys?.delete(key);
      if (problem.code === 'ProjectionStale' && problem.reason !== 'RebuildFailed') isStale = true;
      else this.#parts.subscriptions.fail(key, new ServerError(problem));
    }
    if (isStale && this.#stream !== undefined) this.#pollAfter(backoffMs(STALE_BACKOFF, this.#staleAnswers++));
    else if (!state.served.includes('failed')) this.#staleAnswers = 0;
  }

  #pollUnlessPermitted(): void {
    if (this.#permit.isHeld || this.#stream === undefined) return;
    this.#closeStream();
    this.#pollAfter(this.#permit.pollMs);
  }

  #pollAfter(ms: number): void {
    clearTimeout(this.#pollTimer);
    this.#pollTimer = setTimeout(() => this.loop.wake(), ms);
  }

  #cancelDelay(): void {
    clearTimeout(this.#delayTimer);
    this.#delayTimer = undefined;
  }

  #closeStream(): void {
    this.#cancelDelay();
    this.#stream?.close();
    this.#stream = undefined;
  }
}
