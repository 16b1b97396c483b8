import { BehaviorSubject, Observable, type Subscription } from 'rxjs';

import type { CoreStore, Tables } from '../entries/core.js';
import { equalPlain } from '../entries/internal.js';
import type { Query } from '../entries/query.js';
import type { Synced } from './client-types.js';
import type { ServerState, Subscribed } from './server-state.js';

interface Entry extends Subscribed {
  users: number;
  /** Set while it has no users. */
  timer?: ReturnType<typeof setTimeout> | undefined;
  /** Absent for a query that only the storage has named. */
  live?: LiveResult;
}

interface LiveResult {
  readonly query: Query;
  readonly results: BehaviorSubject<Synced<unknown>>;
  /** The result on the local rows. */
  value: unknown;
  local?: Subscription;
}

/** The queries that a client syncs, and their results. */
export class Subscriptions {
  readonly #entries = new Map<string, Entry>();
  readonly #lingerMs: number;
  readonly #onChange: () => void;
  #store: CoreStore<Tables>;
  #state: ServerState | undefined;
  /** The positions of the queries in the state, by key. */
  #indexes: ReadonlyMap<string, number> = new Map();
  #isClosed = false;

  /** @param onChange is called when a query is added or removed */
  constructor(store: CoreStore<Tables>, lingerMs: number, onChange: () => void) {
    this.#store = store;
    this.#lingerMs = lingerMs;
    this.#onChange = onChange;
  }

  /** In the order of their keys, so that a server sees the same list from equal clients. */
  get all(): readonly Subscribed[] {
    return Array.from(this.#entries.values(), ({ key, data }) => ({ key, data })).sort((a, b) =>
      a.key < b.key ? -1 : 1,
    );
  }

  observe(query: Query): Observable<Synced<unknown>> {
    return new Observable((subscriber) => {
      if (this.#isClosed) return subscriber.complete();
      const first = this.peek(query);
      const entry = this.#entryFor(query);
      entry.live ??= this.#follow({ query, results: new BehaviorSubject(first), value: first.value });
      entry.users++;
      clearTimeout(entry.timer);
      subscriber.add(() => {
        if (--entry.users === 0) this.#linger(entry);
      });
      return entry.live.results.subscribe(subscriber);
    });
  }

  peek(query: Query): Synced<unknown> {
    return (
      this.#entries.get(query.key)?.live?.results.value ?? this.#resultOf(query.key, () => this.#store.read(query))
    );
  }

  /** Keeps the rows from the storage until the program has had the time to ask for them. */
  keep(stored: readonly Subscribed[]): void {
    for (const one of stored) if (!this.#entries.has(one.key)) this.#linger(this.#entryFor(one));
  }

  fail(key: string, error: unknown): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#remove(entry);
    entry.live?.results.error(error);
  }

  /**
   * Call if the server cannot take all queries at once. Those without subscribers end. If there are none, the newest
   * ones past a limit on their number fail, or else the largest one.
   */
  shed(error: unknown, countMax: number | undefined): void {
    const entries = [...this.#entries.values()];
    const unused = entries.filter(({ users }) => users === 0);
    const largest = entries.toSorted((a, b) => b.key.length - a.key.length).slice(0, 1);
    const excess = countMax === undefined ? largest : entries.slice(countMax);
    for (const { key } of unused.length > 0 ? unused : excess) this.fail(key, error);
  }

  /** Emits the results that have changed. Call it when rows, commands and state fit together. */
  publish(store: CoreStore<Tables>, state: ServerState | undefined): void {
    if (state?.subscriptions !== this.#state?.subscriptions)
      this.#indexes = new Map(state?.subscriptions.map(({ key }, i) => [key, i]));
    const isNewStore = store !== this.#store;
    this.#store = store;
    this.#state = state;
    const lives = [...this.#entries.values()].flatMap(({ live }) => live ?? []);
    if (isNewStore) for (const live of lives) this.#follow(live);
    for (const live of lives) {
      if (live.results.hasError) continue;
      const last = live.results.value;
      const next = this.#resultOf(live.query.key, () => live.value);
      const value = equalPlain(last.value, next.value) ? last.value : next.value;
      if (value !== last.value || next.isLoading !== last.isLoading) live.results.next({ ...next, value });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const entry of this.#entries.values()) {
      this.#remove(entry);
      entry.live?.results.complete();
    }
  }

  #resultOf(key: string, local: () => unknown): Synced<unknown> {
    const index = this.#indexes.get(key) ?? -1;
    const served = this.#state?.served[index];
    if (served === 'result') return { value: this.#state!.results[index], isLoading: false };
    return { value: local(), isLoading: served !== 'rows' };
  }

  #follow(live: LiveResult): LiveResult {
    live.local?.unsubscribe();
    live.local = this.#store.live(live.query).subscribe({
      next: (value) => (live.value = value),
      error: (error: unknown) => this.fail(live.query.key, error),
    });
    return live;
  }

  #entryFor({ key, data }: Subscribed): Entry {
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      this.#entries.set(key, (entry = { key, data, users: 0 }));
      this.#onChange();
    }
    return entry;
  }

  #linger(entry: Entry): void {
    if (this.#entries.get(entry.key) === entry) entry.timer = setTimeout(() => this.#remove(entry), this.#lingerMs);
  }

  #remove(entry: Entry): void {
    clearTimeout(entry.timer);
    entry.live?.local?.unsubscribe();
    this.#entries.delete(entry.key);
    this.#onChange();
  }
}
