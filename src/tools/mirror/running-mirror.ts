import type { Subscription } from 'rxjs';

import { detached, MemoirError, messageOf, platform, show, startTimer, type Position } from '../../core/facade.js';
import type { RedactEvent } from '../../store/facade.js';
import type { Query } from './databases/database.js';
import type { Mirror } from './mirror-types.js';
import { LABEL } from './read-batches.js';
import type { MirrorSettings } from './settings.js';
import { RENEWALS } from './takeover.js';
import { Updater, type Update } from './updater.js';

/** New batches wait this long, so that they share a transaction. After each failure it doubles, up to the maximum. */
const DELAY_MS = 50;
const DELAY_MS_MAX = 5000;

/** An idle mirror looks at the database at least this often, since a failover can lose the last commits. */
const IDLE_MS = 30_000;

/** A call of `sync`. */
interface Waiter {
  readonly offset: number;
  resolve(): void;
  reject(error: MemoirError): void;
}

/** Decides when the database is updated, and reports how that went. One update runs at a time. */
export class RunningMirror implements Mirror {
  position: Position | undefined;
  failure: MemoirError | undefined;
  readonly #settings: MirrorSettings;
  readonly #updater: Updater;
  readonly #subscription: Subscription;
  readonly #waiters = new Set<Waiter>();
  #running: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #cancelTimer: (() => void) | undefined;
  #isIdle = false;
  #retryMs = DELAY_MS;
  /** The restores of the store that no update has covered yet. */
  #resets = 0;

  constructor(settings: MirrorSettings) {
    this.#settings = settings;
    this.#updater = new Updater(settings);
    // Subscribe only to markers: the batches are read from the log, at the pace of the database.
    const markers = settings.store.changes({ tables: [], markers: true, progressEvery: 1, label: LABEL });
    this.#subscription = markers.subscribe({
      next: (item) => {
        if ('marker' in item && item.marker === 'reset') this.#resets++;
        if (this.#isIdle) this.#schedule(DELAY_MS);
      },
      complete: () => void this.close(),
      // The store has failed, and has reported that.
      error: () => void this.close(),
    });
    const { name, layout, expireEvents } = settings;
    settings.addMirror({
      name,
      keepsEvents: expireEvents || layout.events.size > 0 ? !expireEvents : undefined,
      isClosed: () => this.#closing !== undefined,
      redactEvents: (redact, isErasure) => this.#redactKeptEvents(redact, isErasure),
    });
    this.#start();
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closing !== undefined) throw this.#closedError();
      this.#waiters.add({ offset: this.#settings.store.head, resolve, reject });
      this.#start();
    });
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#stop());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #redactKeptEvents(redact: RedactEvent, isErasure: boolean): Promise<void> {
    if (isErasure && this.#closing === undefined) this.#updater.expectErasure(redact);
    if (this.#settings.store.retainedFrom <= 1) return;
    // This gives the tables the names and columns of the layout.
    await this.sync();
    try {
      await this.#transact((query) => this.#updater.redactKeptEvents(query, redact, isErasure));
    } catch (error) {
      void this.#report(this.#failureOf(error, 'cannot erase from its kept events'));
      throw error;
    }
  }

  async #stop(): Promise<void> {
    this.#subscription.unsubscribe();
    this.#cancelTimer?.();
    await this.#running;
    for (const waiter of this.#waiters) waiter.reject(this.#closedError());
    await this.#settings.database.close();
  }

  #start(): void {
    if (this.#running !== undefined) return;
    this.#cancelTimer?.();
    this.#isIdle = false;
    this.#running = detached(() => this.#run());
  }

  async #run(): Promise<void> {
    // Later calls of `sync` wait for the next update: this one may have missed a restore.
    const waiters = new Set(this.#waiters);
    const before = this.position?.offset;
    await this.#update(waiters);
    this.#running = undefined;
    if (this.#closing !== undefined) return;

    const isBehind = this.#resets > 0 || (this.position?.offset ?? -1) < this.#settings.store.head;
    const isAwaited = this.#waiters.size > 0;
    if ([...this.#waiters].some((waiter) => !waiters.has(waiter))) this.#start();
    else if (this.failure !== undefined) this.#schedule(this.#retryMs);
    else if (isAwaited && this.position?.offset !== before) this.#start();
    else if (isAwaited || isBehind) this.#schedule(DELAY_MS);
    else this.#rest();
  }

  #schedule(ms: number): void {
    this.#cancelTimer?.();
    this.#isIdle = false;
    this.#cancelTimer = startTimer(ms, () => this.#start());
  }

  /** Goes idle, and schedules the next check with a timer that does not keep the process alive. */
  #rest(): void {
    this.#isIdle = true;
    const renewalMs = Math.max(DELAY_MS, this.#settings.timeoutMs / RENEWALS);
    this.#cancelTimer = platform.after(Math.min(IDLE_MS, renewalMs), this, (mirror) => mirror.#start());
  }

  async #update(waiters: ReadonlySet<Waiter>): Promise<void> {
    const resets = this.#resets;
    try {
      const update = await this.#transactFromFloor(resets > 0);
      if (update === undefined) return;
      const { state, warnings = [] } = update;
      this.#updater.onCommitted(update);
      this.#resets -= resets;
      this.position = { lineage: state.lineage, offset: state.offset };
      for (const warning of warnings) void this.#report(warning);
      await this.#updater.purge(state);
      this.failure = undefined;
      this.#retryMs = DELAY_MS;
      for (const waiter of waiters) {
        // Wait at most for the current head, which a restore can move back.
        if (state.offset < Math.min(waiter.offset, this.#settings.store.head)) continue;
        this.#waiters.delete(waiter);
        waiter.resolve();
      }
    } catch (error) {
      // Do not report an error after closing, or after a restore, which the next update handles.
      if (this.#closing !== undefined || this.#resets > resets) return;
      if (error instanceof MemoirError && error.code === 'StoreClosed') void this.close();
      else this.#fail(error, waiters);
    }
  }

  /** Starts again if the log drops batches that the transaction was about to read. */
  async #transactFromFloor(wasReset: boolean): Promise<Update | undefined> {
    const { store, layout, findFloor } = this.#settings;
    if (layout.events.size > 0) await findFloor();
    for (;;) {
      const floor = store.retainedFrom;
      try {
        return await this.#transact((query) => this.#updater.update(query, wasReset));
      } catch (error) {
        const isCompacted = error instanceof MemoirError && error.code === 'OffsetCompacted';
        if (!isCompacted || store.retainedFrom <= floor) throw error;
      }
    }
  }

  #transact<A>(work: (query: Query) => Promise<A>): Promise<A> {
    const { database, name } = this.#settings;
    return database.transaction(name, (run) => {
      const query: Query = (text, values) =>
        this.#closing === undefined ? run(text, values) : Promise.reject(this.#closedError());
      return work(query);
    });
  }

  #failureOf(cause: unknown, what: string): MemoirError {
    if (cause instanceof MemoirError) return cause;
    const message = `the mirror ${show(this.#settings.name)} ${what}: ${messageOf(cause)}`;
    return new MemoirError('MirrorFailed', message, { reason: 'MirrorFailed', cause, isRetryable: true });
  }

  #fail(cause: unknown, waiters: ReadonlySet<Waiter>): void {
    const failure = this.#failureOf(cause, 'cannot write, and will try again');
    const isNew = failure.message !== this.failure?.message;
    this.failure = failure;
    this.#retryMs = Math.min(DELAY_MS_MAX, 2 * this.#retryMs);
    if (isNew) void this.#report(failure);
    for (const waiter of waiters) {
      this.#waiters.delete(waiter);
      waiter.reject(failure);
    }
  }

  async #report(error: MemoirError): Promise<void> {
    try {
      await this.#settings.onError(error);
    } catch (thrown) {
      platform.onError(thrown);
    }
  }

  #closedError(): MemoirError {
    return new MemoirError('StoreClosed', `the mirror ${show(this.#settings.name)}, or its store, is closed`);
  }
}
