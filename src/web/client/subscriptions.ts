import type { Observable, Subscription } from 'rxjs';

import { equalPlain, GuardedObservable } from '../../core/facade.js';
import { selectionOf, type Query, type Selection } from '../../query/facade.js';
import type { Synced } from './client-types.js';
import { closedError } from './closed-error.js';
import { LiveValue } from './live-value.js';
import type { LocalStore, SyncedQueries } from './local/local-store.js';
import { RelatedGroups } from './local/related-groups.js';
import { continues, type ServerState, type Subscribed } from './local/server-state.js';
import { splitQuery, type SplitQuery } from './local/split-query.js';

interface Entry extends Subscribed {
  users: number;
  /** Set while the query has no users. */
  timer?: ReturnType<typeof setTimeout> | undefined;
  /** Absent for a query that was restored from the storage, and has had no subscriber yet. */
  live?: LiveResult;
  /** The split query that is sent instead of the whole one, until the server refuses it. */
  split?: SplitQuery | undefined;
  /** Set while the query is sent unsplit to save room: the number of queries at which it is split again. */
  splitAt?: number | undefined;
}

interface LiveResult {
  readonly query: Query;
  readonly results: LiveValue<Synced<unknown>>;
  /** The result on the local rows. */
  value: unknown;
  hasLoaded?: boolean;
  local?: Subscription;
  /** What `peek` has returned last. */
  peeked?: Synced<unknown>;
}

export interface SubscriptionsParts {
  readonly lingerMs: number;
  /** Builds a query from its serialized form. @throws if it is invalid */
  readonly parse: (data: unknown) => Query;
  readonly synced: () => SyncedQueries;
  /** Called when a query is added or removed. */
  readonly onChange: () => void;
  readonly onError: (error: unknown) => void;
}

/** The queries that a client syncs, and their results. */
export class Subscriptions {
  readonly #entries = new Map<string, Entry>();
  readonly #parts: SubscriptionsParts;
  /** The selections, by the data of their queries. */
  readonly #selections = new WeakMap<object, Selection | undefined>();
  #local: LocalStore;
  #state: ServerState | undefined;
  /** The positions of the queries in the state, by key. */
  #indexes: ReadonlyMap<string, number> = new Map();
  /** The local store's head when the results were published last. */
  #head = 0;
  #isClosed = false;

  constructor(local: LocalStore, parts: SubscriptionsParts) {
    this.#local = local;
    this.#parts = parts;
  }

  /** All subscriptions, sorted by key, so that a server sees the same list from equal clients. */
  get all(): readonly Subscribed[] {
    const byKey = new Map([...this.#entries.values()].flatMap(askedFor).map(({ key, data }) => [key, data]));
    return Array.from(byKey, ([key, data]) => ({ key, data })).sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Undefined for a stored query that needs relations which only the program knows. */
  selectionOf({ key, data }: Subscribed): Selection | undefined {
    if (!this.#selections.has(data)) this.#selections.set(data, this.#read(key, data));
    return this.#selections.get(data);
  }

  observe(query: Query): Observable<Synced<unknown>> {
    return new GuardedObservable(this.#parts.onError, (sink) => {
      if (this.#isClosed) return sink.error(closedError());
      const entry = this.#entries.get(query.key) ?? this.#entryFor(query);
      const live = entry.live ?? this.#start(entry, query);
      entry.users++;
      clearTimeout(entry.timer);
      const unsubscribe = live.results.subscribe(sink.mapped(copyOf));
      return () => {
        unsubscribe();
        if (--entry.users === 0) this.#linger(entry);
      };
    });
  }

  /** For a live query, it returns the same object until the result changes, or the caller changes its list. */
  peek(query: Query): Synced<unknown> {
    if (this.#isClosed) throw closedError();
    const live = this.#entries.get(query.key)?.live;
    const read = (): unknown => this.#local.store.read(query);
    if (live === undefined) return copyOf(this.#resultOf(query, read) ?? loading(read()));
    const result = live.results.value;
    return equalPlain(live.peeked, result) ? live.peeked! : (live.peeked = copyOf(result));
  }

  /** Keeps the restored queries synced for `lingerMs`, so that their rows remain until the program subscribes. */
  keep(stored: readonly Subscribed[]): void {
    for (const one of stored) if (!this.#entries.has(one.key)) this.#linger(this.#entryFor(one));
  }

  /** Fails a query. If it is part of a split query, retries that unsplit, to succeed or get the proper error. */
  fail(key: string, error: unknown): void {
    for (const entry of this.#entries.values())
      if (entry.split?.rows.key === key || entry.split?.groups.key === key) this.#join(entry);
    this.#end(key, error);
  }

  /**
   * Sheds load when the server cannot take all queries. Takes the first step that applies: end the queries without
   * subscribers; send split queries unsplit until the number of queries has halved; fail the newest queries beyond
   * `countMax`; fail the largest query. Returns false if there is no query to end.
   */
  shed(error: unknown, countMax: number | undefined): boolean {
    const entries = [...this.#entries.values()];
    const unused = entries.filter(({ users }) => users === 0);
    const split = unused.length > 0 ? [] : entries.filter((entry) => entry.split);
    for (const entry of split) this.#join(entry, entries.length / 2);
    if (split.length > 0) return true;
    const largest = entries.toSorted((a, b) => b.key.length - a.key.length).slice(0, 1);
    const excess = countMax === undefined ? largest : entries.slice(countMax);
    for (const { key } of unused.length > 0 ? unused : excess) this.#end(key, error);
    return unused.length + excess.length > 0;
  }

  /** Emits the results that have changed. Call it only when rows, commands and state are consistent. */
  publish(local: LocalStore, state: ServerState | undefined): void {
    const isNewStore = local !== this.#local;
    if (!isNewStore && state === this.#state && local.store.head === this.#head) return;
    if (state?.subscriptions !== this.#state?.subscriptions)
      this.#indexes = new Map(state?.subscriptions.map(({ key }, i) => [key, i]));
    const mayKeep = continues(state, this.#state);
    this.#local = local;
    this.#state = state;
    this.#head = local.store.head;
    const lives = [...this.#entries.values()].flatMap(({ live }) => live ?? []);
    if (isNewStore) for (const live of lives) this.#follow(live);
    for (const live of lives) {
      const entry = this.#entries.get(live.query.key);
      if (entry?.live !== live) continue;
      const last = live.results.value;
      live.hasLoaded = mayKeep && (live.hasLoaded === true || !last.isLoading);
      const answered = this.#resultOf(live.query, () => live.value);
      // A query that has failed, but not ended, waits for the build of a projection.
      const isWaiting = askedFor(entry).some(({ key }) => state?.served[this.#indexes.get(key) ?? -1] === 'failed');
      if (answered === undefined && live.hasLoaded && isWaiting) continue;
      // An update that was on its way can drop the rows of a query that has just got a new subscriber.
      const isDropped = live.hasLoaded && !this.#indexes.has(live.query.key) && !this.#groupsOf(live.query);
      const next = answered ?? loading(isDropped ? last.value : live.value);
      const value = equalPlain(last.value, next.value) ? last.value : next.value;
      const hasOtherFlags = next.isLoading !== last.isLoading || next.isStale !== last.isStale;
      if (value !== last.value || hasOtherFlags) live.results.next({ ...next, value });
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const entry of this.#entries.values()) {
      this.#remove(entry);
      entry.live?.results.end();
    }
  }

  /** Undefined if neither the server nor the rows of other queries have answered the query. */
  #resultOf(query: Query, local: () => unknown): Synced<unknown> | undefined {
    if (this.#state === undefined) return undefined;
    const selection = selectionOf(query)!;
    const index = this.#indexes.get(query.key) ?? -1;
    if (this.#state.served[index] === 'rows') return this.#local.resultOf(selection, local());
    const computed = this.#computedResultOf(query, index, local);
    if (computed?.isLoading === false && computed.isStale !== true) return computed;
    if (!this.#local.covers(selection, this.#parts.synced)) return computed;
    const derived = this.#local.resultOf(selection, local());
    return derived.isLoading ? (computed ?? derived) : derived;
  }

  /** The result that the server has computed, as a whole or for the related groups. It lacks the waiting commands. */
  #computedResultOf(query: Query, index: number, local: () => unknown): Synced<unknown> | undefined {
    const selection = selectionOf(query)!;
    const groups = this.#groupsOf(query);
    // Check `groups` first: the `groups` part of a split query can have the same key as the whole query.
    if (groups !== undefined) return this.#local.resultOf(selection, local(), new RelatedGroups(selection, groups));
    if (this.#state!.served[index] !== 'result') return undefined;
    const isStale = this.#local.hasChanged(selection);
    return { value: this.#state!.results[index], isLoading: false, ...(isStale && { isStale }) };
  }

  /** The result of the query for the groups, if the state has both parts of a split query. */
  #groupsOf(query: Query): object | undefined {
    const split = splitQuery(query);
    if (split === undefined || this.#state === undefined) return undefined;
    const { served, results } = this.#state;
    const rows = this.#indexes.get(split.rows.key) ?? -1;
    const groups = this.#indexes.get(split.groups.key) ?? -1;
    return served[rows] === 'rows' && served[groups] === 'result' ? (results[groups] as object) : undefined;
  }

  #read(key: string, data: unknown): Selection | undefined {
    for (const { split } of this.#entries.values()) if (split?.rows.key === key) return split.rows.selection;
    try {
      return selectionOf(this.#entries.get(key)?.live?.query ?? this.#parts.parse(data));
    } catch {
      return undefined;
    }
  }

  #start(entry: Entry, query: Query): LiveResult {
    const results = new LiveValue<Synced<unknown>>({ value: undefined, isLoading: true });
    const live: LiveResult = (entry.live = { query, results, value: undefined });
    entry.split = splitQuery(query);
    if (entry.split) this.#parts.onChange();
    this.#follow(live);
    if (this.#entries.has(query.key)) results.next(this.#resultOf(query, () => live.value) ?? loading(live.value));
    return live;
  }

  #follow(live: LiveResult): void {
    live.local?.unsubscribe();
    live.local = this.#local.store.live(live.query).subscribe({
      next: (value) => (live.value = value),
      error: (error: unknown) => this.#end(live.query.key, error),
    });
  }

  #entryFor({ key, data }: Subscribed): Entry {
    const entry = { key, data, users: 0 };
    this.#entries.set(key, entry);
    this.#parts.onChange();
    return entry;
  }

  #linger(entry: Entry): void {
    if (this.#entries.get(entry.key) !== entry) return;
    entry.timer = setTimeout(() => this.#remove(entry), this.#parts.lingerMs);
  }

  #join(entry: Entry, splitAt?: number): void {
    entry.split = undefined;
    entry.splitAt = splitAt;
    this.#parts.onChange();
  }

  #end(key: string, error: unknown): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#remove(entry);
    entry.live?.results.end((observer) => observer.error(error));
  }

  #remove(entry: Entry): void {
    clearTimeout(entry.timer);
    entry.live?.local?.unsubscribe();
    this.#entries.delete(entry.key);
    for (const other of this.#entries.values()) {
      if (this.#entries.size > (other.splitAt ?? 0)) continue;
      other.split = splitQuery(other.live!.query);
      other.splitAt = undefined;
    }
    this.#parts.onChange();
  }
}

function askedFor({ key, data, live, split }: Entry): readonly Subscribed[] {
  return split ? [split.rows, split.groups] : [{ key, data: live?.query.data ?? data }];
}

/** As with a store, each subscriber may change its list. The rows in it are shared, and read-only. */
function copyOf(result: Synced<unknown>): Synced<unknown> {
  return { ...result, value: Array.isArray(result.value) ? result.value.slice() : result.value };
}

function loading(value: unknown): Synced<unknown> {
  return { value, isLoading: true };
}
