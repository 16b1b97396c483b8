import type { Observable } from 'rxjs';

import {
  detached,
  GuardedObservable,
  MemoirError,
  warnOnce,
  type Position,
  type Tables,
  type Warn,
} from '../../core/facade.js';
import type { Commands } from '../../commands/command-types.js';
import { queryOn, type Query, type UntypedQueryBuilder } from '../../query/facade.js';
import { isUndo, REDO, UNDO } from '../protocol/undo.js';
import { checkQuery } from './check-options.js';
import { closedError } from './closed-error.js';
import { ClientCommands } from './queue/client-commands.js';
import type { RowHistoryOptions } from '../protocol/history.js';
import { ClientDefinitions } from './network/client-definitions.js';
import type { ClientStatus, ConnectOptions, ServerQueryOptions, Synced, SyncedHistory } from './client-types.js';
import { CommandQueue } from './queue/command-queue.js';
import { Confirmer } from './queue/confirmer.js';
import { warnOfDroppedFields } from './queue/dropped-fields.js';
import { nameTargets } from './queue/undo-targets.js';
import { liveHistory } from './network/live-history.js';
import { LiveValue } from './live-value.js';
import type { ServerRows } from './local/local-store.js';
import { isHidden, LeaveGuard, listenToPage } from './browser/page.js';
import { Receiver } from './network/receiver.js';
import { ClientReplica } from './local/replica.js';
import { reportError } from './report-error.js';
import { Sender } from './queue/sender.js';
import { ServerReads } from './network/server-reads.js';
import { ClientStorage } from './storage/storage.js';
import { isDeleted, type StoredState } from './storage/stored-content.js';
import { UnnamedStorage } from './upgrade/unnamed-storage.js';
import { usablePart } from './storage/usable-part.js';
import { statusOf } from './status.js';
import { Subscriptions } from './subscriptions.js';
import { isRelativeOnServer, noStoreOf, poster, ServerError, URL_INVALID, type Post } from './network/transport.js';

type AnyOptions = ConnectOptions<Tables, Readonly<Record<string, object>>>;

/** Implements `Client`: wires up its components, and notifies subscribers once their state is consistent. */
export class SyncedClient {
  readonly #tables: Tables;
  readonly #onError: (error: unknown) => void;
  readonly #warn: Warn;
  readonly #definitions: ClientDefinitions;
  readonly #commands: ClientCommands;
  readonly #queue: CommandQueue;
  readonly #replica: ClientReplica;
  readonly #subscriptions: Subscriptions;
  readonly #storage: ClientStorage | undefined;
  readonly #receiver: Receiver;
  readonly #sender: Sender;
  readonly #confirmer: Confirmer;
  readonly #reads: ServerReads;
  readonly #statuses: LiveValue<ClientStatus>;
  readonly #stopListening: () => void;
  readonly #leaveGuard = new LeaveGuard();
  #queryBuilder: UntypedQueryBuilder | undefined;
  #connection: ClientStatus['connection'] = 'connecting';
  #isPaused = false;
  #hasReportedNoName = false;
  #isPublishing = false;
  #isPublishDue = false;
  #closed: Promise<void> | undefined;
  /** Set while a logout sends the waiting commands. */
  #logout: Promise<void> | undefined;

  constructor(options: AnyOptions) {
    const { url, tables, user, lingerMs = 5000 } = options;
    this.#tables = tables;
    const onError = (this.#onError = (error: unknown) => void detached(() => reportError(error, options.onError)));
    this.#warn = warnOnce(onError).warn;
    const post = poster(options, onError);
    const queue = (this.#queue = new CommandQueue(options.keepRefused));
    const commands = (this.#commands = new ClientCommands((options.commands ?? {}) as Commands<Tables>, user));
    const replica = (this.#replica = new ClientReplica({
      options: { tables, onError },
      queue,
      commands,
      selectionOf: (query) => this.#subscriptions.selectionOf(query),
    }));
    const definitions = (this.#definitions = new ClientDefinitions(tables, post));
    const subscriptions = (this.#subscriptions = new Subscriptions(replica.local, {
      lingerMs,
      parse: (data) => this.#query.parse(data, { valuesMax: Infinity, charactersMax: Infinity }),
      synced: replica.syncedQueries,
      onChange: () => this.#receiver.loop.wake(),
      onError,
    }));
    const storage = (this.#storage = detached(() => this.#openStorage(options)));
    const onChange = (isOnline: boolean): void => this.#onReceived(isOnline);
    this.#receiver = new Receiver({
      url,
      tables,
      definitions,
      subscriptions,
      replica,
      queue,
      storage,
      onChange,
      onError,
    });
    this.#confirmer = new Confirmer(queue, options);
    this.#sender = this.#createSender(post);
    this.#reads = new ServerReads(definitions);
    // Report the invalid URL now: server-side rendering cannot wait for the first request to fail.
    if (isRelativeOnServer(options)) this.#receiver.loop.problem = URL_INVALID;
    this.#statuses = new LiveValue(this.#currentStatus());
    this.#stopListening = this.#listenToPage();
    this.reconnect();
  }

  live(query: Query<unknown, never>): Observable<Synced<unknown>> {
    return this.#subscriptions.observe(checkQuery(query));
  }

  peek(query: Query<unknown, never>): Synced<unknown> {
    return this.#subscriptions.peek(checkQuery(query));
  }

  async query(query: Query<unknown, never>, options: ServerQueryOptions & { page?: boolean } = {}): Promise<unknown> {
    if (this.#closed !== undefined) throw closedError();
    const page = await this.#reads.page(checkQuery(query), options);
    return options.page === true ? page : page.rows;
  }

  history(table: string, given: unknown, options: RowHistoryOptions = {}): Observable<SyncedHistory<unknown>> {
    const key = Array.isArray(given) ? (given as unknown[]) : [given];
    const fields = Object.hasOwn(this.#tables, table) ? this.#tables[table]!.primaryKey : [];
    const row = this.#query(table, { where: Object.fromEntries(fields.map((field, i) => [field, key[i]])) }) as Query;
    if (key.length !== fields.length)
      throw new MemoirError('KeyInvalid', `the key of ${table} must have the values of ${fields.join(', ')}`, {
        table,
      });
    const replica = this.#replica;
    return liveHistory({
      row: this.live(row),
      watch: () => this.#receiver.watchHistory(table),
      statuses: this.statusChanges(),
      version: () => [replica.local.serverRow({ table, key }), this.peek(row).isLoading, replica.state!.revokedAt],
      epoch: () => [replica.wholeStates, replica.state!.lastErasure],
      read: (signal) => this.#reads.history({ table, key, from: options.from, limit: options.limit }, signal),
      onError: this.#onError,
    });
  }

  run(name: string, input: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if ((this.#closed ?? this.#logout) !== undefined) throw closedError();
      const made = { ...this.#commands.prepare(name, input), at: Date.now() };
      const command = this.#queue.add(made, { resolve, reject });
      if (isUndo(name)) this.#nameTargets();
      this.#storage?.add(command);
      detached(() => {
        warnOfDroppedFields(command, input, this.#commands, this.#replica, this.#warn);
        this.#replica.showNew(command);
      });
      this.#sender.loop.wake();
      this.#publish();
    });
  }

  undo(): Promise<unknown> {
    return this.run(UNDO, null);
  }

  redo(): Promise<unknown> {
    return this.run(REDO, null);
  }

  async dismiss(id: string): Promise<void> {
    if (this.#closed !== undefined) throw closedError();
    if (!this.#queue.refused.list.some((one) => one.id === id)) return;
    this.#queue.refused.dismiss(id);
    const stored = this.#storage?.dismiss(id);
    this.#publish();
    await stored;
  }

  get status(): ClientStatus {
    return this.#statuses.value;
  }

  statusChanges(): Observable<ClientStatus> {
    return new GuardedObservable(this.#onError, (sink) => this.#statuses.subscribe(sink));
  }

  disconnect(): void {
    this.#isPaused = true;
    this.#receiver.stop();
    this.#sender.stop();
    this.#confirmer.stop();
    this.#setConnection(this.#closed === undefined ? 'offline' : 'closed');
  }

  reconnect(): void {
    if (this.#closed !== undefined) return;
    this.#isPaused = false;
    this.#receiver.restart();
    this.#sender.loop.restart();
    this.#confirmer.restart();
    this.#setConnection('connecting');
  }

  close({ forget = false } = {}): Promise<void> {
    if (forget && !this.#isPaused) this.#logout ??= this.#sender.flush().then(() => this.#close(true));
    return this.#logout ?? this.#close(forget);
  }

  [Symbol.dispose](): void {
    this.close().catch(this.#onError);
  }

  get #query(): UntypedQueryBuilder {
    return (this.#queryBuilder ??= queryOn(this.#tables) as UntypedQueryBuilder);
  }

  #close(forget: boolean): Promise<void> {
    this.#logout = undefined;
    const closed = this.#closed;
    // `forget` does not wait for an earlier `close`, since a navigation often follows a logout at once.
    const closing = forget ? this.#storage?.forget() : (closed ?? this.#storage?.close());
    this.#closed = Promise.resolve(closing);
    if (closed !== undefined) return this.#closed;
    this.#stopListening();
    if (!this.#isPaused) this.#confirmer.confirm();
    this.disconnect();
    this.#subscriptions.close();
    this.#queue.close(closedError());
    return this.#closed;
  }

  #createSender(post: Post): Sender {
    return new Sender({
      queue: this.#queue,
      commands: this.#commands,
      storage: this.#storage,
      post,
      confirmer: this.#confirmer,
      position: () => this.#replica.state?.position,
      onAnswer: (position, isRewound) => this.#onAnswer(position, isRewound),
      onProblem: () => {
        const { problem } = this.#sender.loop;
        // Report an invalid URL, or commands would wait for ever without explanation.
        if (problem === URL_INVALID) this.#onError(new ServerError(URL_INVALID));
        // A logout waits for a retry only if that is likely to succeed.
        if (this.#connection === 'offline' || this.#sender.loop.needs !== undefined) this.#sender.endFlush();
        // An open stream learns only later that its user has lost the store.
        if (noStoreOf(problem) !== undefined && this.#connection === 'online') this.#receiver.restart();
        this.#publish();
      },
    });
  }

  #openStorage(options: AnyOptions): ClientStorage | undefined {
    const { storage: name, user, store, onUnassigned } = options;
    if (name === undefined || (isRelativeOnServer(options) && !('indexedDB' in globalThis))) return undefined;
    const id = String(user.id);
    return new ClientStorage(name, store, id, {
      unnamed: store === undefined ? undefined : new UnnamedStorage(name, store, id, onUnassigned, this.#warn),
      queue: this.#queue,
      source: this.#replica,
      restore: (state, rows) => this.#restore(state, rows),
      onCommands: () => {
        if (this.#closed !== undefined) return;
        // An undo that was made before the storage was read can be behind commands that the tab did not know.
        if (this.#nameTargets()) void this.#storage!.syncQueue();
        this.#sender.sendForOthers();
        this.#onCommandsChanged();
      },
      onError: this.#onError,
    });
  }

  #listenToPage(): () => void {
    let isCached = false;
    const resume = (): void => void (this.#isPaused || this.reconnect());
    return listenToPage({
      online: resume,
      pagehide: () => {
        isCached = true;
        // A logout must delete the stored data before the page ends.
        this.#sender.endFlush();
        if (!this.#isPaused) this.#confirmer.confirm();
        this.#receiver.stop();
        void this.#storage?.setOpen(false);
      },
      pageshow: () => {
        if (!isCached) return;
        isCached = false;
        void this.#storage?.setOpen(true);
        this.#storage?.onPageShown();
        resume();
      },
      visibilitychange: () => {
        this.#receiver.loop.wake();
        if (isHidden()) return;
        this.#storage?.onPageShown();
        this.#receiver.loop.hurry();
      },
    });
  }

  #restore(stored: StoredState, storedRows: ServerRows): void {
    if (this.#closed !== undefined || stored.store !== undefined) return;
    // Ignore the stored state if the server has already sent one, or has refused the store.
    if (isDeleted(stored) || (this.#replica.state ?? this.#receiver.noStore) !== undefined) return;
    const subscriptions = this.#subscriptions;
    try {
      const { state, rows } = usablePart(stored, storedRows, this.#definitions, (one) =>
        subscriptions.selectionOf(one),
      );
      this.#replica.advance(state, rows, true);
      this.#reads.see(state.position);
      subscriptions.keep(state.subscriptions.filter((_, i) => state.served[i] !== 'failed'));
    } catch {
      // A release with other indexes has stored the rows.
    }
  }

  #onReceived(isOnline: boolean): void {
    // A store that was refused may come back from an older copy.
    if (isOnline) this.#reads.see(this.#replica.state!.position, this.status.noStore !== undefined);
    if (isOnline && this.#connection !== 'online') this.#sender.loop.hurry();
    this.#connection = isOnline ? 'online' : 'offline';
    const { problem } = this.#receiver.loop;
    if (problem?.reason === 'ClientTooOld' && problem.path === 'store' && !this.#hasReportedNoName) {
      this.#hasReportedNoName = true;
      this.#onError(new ServerError(problem));
    }
    this.#publish();
  }

  #onAnswer(position: Position | undefined, isRewound: boolean): void {
    if (position !== undefined) this.#reads.see(position, isRewound);
    if (isRewound) this.#receiver.restart(true);
    this.#onCommandsChanged();
  }

  #nameTargets(): boolean {
    const { all, client } = this.#queue;
    return nameTargets(all, client, (name) => this.#commands.isUndoable(name));
  }

  #onCommandsChanged(): void {
    this.#replica.showCommands();
    this.#receiver.noteCommands();
    this.#publish();
  }

  #setConnection(connection: ClientStatus['connection']): void {
    this.#connection = connection;
    this.#publish();
  }

  /** Notifies the subscribers. Changes that they make in response are published in a further round. */
  #publish(): void {
    this.#isPublishDue = true;
    if (this.#isPublishing) return;
    this.#isPublishing = true;
    try {
      while (this.#isPublishDue) {
        this.#isPublishDue = false;
        const status = this.#currentStatus();
        // Set the status first, since a query's subscriber may read `status.position`.
        this.#statuses.value = status;
        this.#subscriptions.publish(this.#replica.local, this.#replica.state);
        // Resolve accepted commands now: no state that includes them will arrive before the reload.
        if (status.needs === 'reload') this.#queue.resolveAccepted();
        this.#statuses.next(status);
      }
    } finally {
      this.#isPublishing = false;
    }
    // Without storage, waiting commands end with the page.
    const isUnsaved = this.#storage === undefined && this.#queue.all.some((one) => this.#queue.isUnanswered(one));
    this.#leaveGuard.set(isUnsaved && this.#closed === undefined);
    if (this.#connection === 'closed') this.#statuses.end();
  }

  #currentStatus(): ClientStatus {
    const parts = { queue: this.#queue, replica: this.#replica, sender: this.#sender, receiver: this.#receiver };
    return statusOf(this.#connection, parts);
  }
}
