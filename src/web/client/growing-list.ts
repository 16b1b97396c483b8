// A list that grows is one live query whose limit is raised. Its invariants:
//
// - The rows on screen come from a single result, so they have no gaps or repeats.
// - The query asks for at least one row more than is shown. Such a spare row proves that there are more.
// - A longer query replaces the current one only when it has loaded. At most one is loading.
// - A client hides the rows that its waiting commands delete, before the server sends others in their place. So if the
//   spare rows vanish, `hasMore` stays true, and the limit is raised by the shortfall. That result decides.

import { distinctUntilChanged, map, Observable, Subscription, switchMap, take, type Subscriber } from 'rxjs';

import { equalPlain, MemoirError } from '../../core/facade.js';
import { createQuery, selectionOf, type Query, type ServedResult } from '../../query/facade.js';
import type { Synced } from './client-types.js';

/** The state of a list that grows. `value` has the rows of all pages that have been loaded. */
export interface GrowingList<A> extends Synced<A> {
  /** True if further rows follow those in `value`. It is false until the first page has loaded. */
  readonly hasMore: boolean;
  /** True from a call of `loadMore` until its rows have arrived. */
  readonly isLoadingMore: boolean;
  /** Adds a page. It does nothing while one is loading, or without `hasMore`. It is the same function in each state. */
  readonly loadMore: () => void;
}

/** A client, or a local store, whose queries take the view `V`. */
export type ListSource<V> =
  | { peek(query: Query<never, V>): unknown }
  | { readonly head: number; read(query: (view: V) => never): unknown };

/** The rows that a source gives for a query. A client's are subject to access rules. */
export type ListOf<From, R, Served> = From extends { readonly peek: unknown }
  ? ServedResult<readonly R[], Served>
  : readonly R[];

type Rows = readonly unknown[];

interface Source {
  live(query: Query): Observable<unknown>;
  peek?(query: Query): Synced<Rows>;
  read?(query: Query): Rows;
}

/** How many rows are shown, and how many the query asks for. */
interface Extent {
  readonly size: number;
  readonly limit: number;
}

/**
 * Follows a list for a "Load more" button or an infinite scroll, on a client or a local store. The `limit` of the query
 * is the size of a page. It emits at once, and whenever the list changes. Each subscription begins with one page.
 *
 * @throws `OptionInvalid` unless the query has a `limit` of at least 1
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { growingList } from 'memoir/client';
 * import { createStore, table } from 'memoir/core';
 * import { queryOn } from 'memoir/query';
 *
 * const tables = { posts: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
 * const store = createStore({ tables });
 * store.transact((tx) => [1, 2, 3].map((id) => tx.posts.insert({ id })));
 *
 * growingList(store, queryOn(tables)('posts', { limit: 2 })).subscribe(({ value, hasMore }) => {
 *   console.log(value.length, hasMore); // 2 true
 * });
 * ```
 */
export function growingList<V, R, B = unknown, From = unknown>(
  from: From & ListSource<V>,
  query: Query<readonly R[], NoInfer<V>, B>,
): Observable<GrowingList<ListOf<From, R, B>>> {
  // Derive the observable from one of the source's, so that subscribers' errors go to the source's `onError`.
  return new ListPager(from, query as Query).firstPage().pipe(
    take(1),
    switchMap(() => new ListPager(from, query as Query).live()),
    // A change of a spare row changes nothing that is shown.
    distinctUntilChanged<GrowingList<Rows>>(equalPlain),
    map((state) => ({ ...state, value: state.value.slice() as Rows as ListOf<From, R, B> })),
  );
}

/** Implements a list that grows. It has one subscriber at a time, and keeps its length from one to the next. */
export class ListPager {
  readonly #source: Source;
  readonly #query: Query;
  readonly #pageSize: number;
  #shown: Extent;
  /** The extent of the longer query, while one is due or loading. */
  #wanted: Extent | undefined;
  #result: Synced<Rows> = { value: [], isLoading: true };
  #hasMore = false;
  #subscriber: Subscriber<GrowingList<Rows>> | undefined;
  #current = Subscription.EMPTY;
  #longer = Subscription.EMPTY;

  /** @throws `OptionInvalid` */
  constructor(from: object, query: Query) {
    if (typeof (from as Partial<Source> | undefined)?.live !== 'function')
      throw new MemoirError('OptionInvalid', 'a list that grows needs a client or a store: await openStore first');
    this.#source = from as Source;
    this.#query = query;
    this.#pageSize = pageSizeOf(query);
    this.#shown = { size: this.#pageSize, limit: this.#pageSize + 1 };
  }

  /** The state now. Call it only while there is no subscriber. */
  peek(): GrowingList<Rows> {
    const query = this.#queryFor(this.#shown);
    const result = this.#source.peek?.(query) ?? loaded(this.#source.read!(query));
    this.#result = result;
    this.#hasMore = !result.isLoading && result.value.length > this.#shown.size;
    return this.#state();
  }

  firstPage(): Observable<unknown> {
    return this.#resultsOf(this.#shown);
  }

  live(): Observable<GrowingList<Rows>> {
    return new Observable((subscriber) => {
      this.#subscriber = subscriber;
      this.#hasMore = false;
      // A layout effect of React can call `loadMore` before the component has subscribed.
      if (this.#wanted !== undefined) this.#want({ ...this.#wanted });
      this.#follow(this.#shown);
      return () => {
        this.#subscriber = undefined;
        this.#current.unsubscribe();
        this.#longer.unsubscribe();
      };
    });
  }

  readonly #loadMore = (): void => {
    if (!this.#hasMore || this.#isLoadingMore) return;
    const { size, limit } = this.#wanted ?? this.#shown;
    this.#want({ size: size + this.#pageSize, limit: limit + this.#pageSize });
  };

  get #isLoadingMore(): boolean {
    return this.#wanted !== undefined && this.#wanted.size > this.#shown.size;
  }

  /** Subscribes in a microtask: a store answers at once, and would otherwise add a page for each call in a burst. */
  #want(extent: Extent): void {
    this.#wanted = extent;
    this.#longer.unsubscribe();
    queueMicrotask(() => {
      if (this.#wanted !== extent || this.#subscriber === undefined) return;
      this.#follow(extent);
      if (this.#wanted === extent && this.#isLoadingMore) this.#subscriber.next(this.#state());
    });
  }

  #follow(extent: Extent): void {
    const subscriber = this.#subscriber!;
    const subscription = new Subscription();
    if (extent === this.#shown) this.#current = subscription;
    else this.#longer = subscription;
    const next = (result: Synced<Rows>): void => {
      if (subscription.closed) return;
      if (subscription === this.#current) this.#update(result);
      else if (!result.isLoading) this.#replace(extent, result);
    };
    const observer = {
      next,
      error: (error: unknown) => subscriber.error(error),
      complete: () => subscriber.complete(),
    };
    subscription.add(this.#resultsOf(extent).subscribe(observer));
  }

  /** Shows the longer query, which has loaded. */
  #replace(extent: Extent, result: Synced<Rows>): void {
    this.#current.unsubscribe();
    this.#current = this.#longer;
    this.#longer = Subscription.EMPTY;
    this.#shown = extent;
    this.#wanted = undefined;
    this.#hasMore = false;
    this.#update(result);
  }

  #update(result: Synced<Rows>): void {
    const shortfall = this.#shown.size + 1 - result.value.length;
    if (this.#hasMore && shortfall > 0 && this.#isClient) this.#refill(shortfall);
    else if (!result.isLoading) this.#hasMore = shortfall <= 0;
    this.#result = result;
    this.#subscriber?.next(this.#state());
  }

  #refill(shortfall: number): void {
    const wanted = this.#wanted ?? this.#shown;
    const limit = this.#shown.limit + shortfall + (wanted.size - this.#shown.size);
    if (limit > wanted.limit) this.#want({ size: wanted.size, limit });
  }

  #state(): GrowingList<Rows> {
    const { value, ...flags } = this.#result;
    const { size } = this.#shown;
    return {
      // A list that ends at the cursor `before` grows at its start.
      value: selectionOf(this.#query)!.isBackward ? value.slice(-size) : value.slice(0, size),
      ...flags,
      hasMore: this.#hasMore,
      isLoadingMore: this.#isLoadingMore,
      loadMore: this.#loadMore,
    };
  }

  get #isClient(): boolean {
    return this.#source.peek !== undefined;
  }

  #resultsOf(extent: Extent): Observable<Synced<Rows>> {
    const results = this.#source.live(this.#queryFor(extent));
    return this.#isClient ? (results as Observable<Synced<Rows>>) : (results as Observable<Rows>).pipe(map(loaded));
  }

  #queryFor({ limit }: Extent): Query {
    return createQuery({ ...selectionOf(this.#query)!, limit }, { ...this.#query.data, limit });
  }
}

function loaded(value: Rows): Synced<Rows> {
  return { value, isLoading: false };
}

function pageSizeOf(query: Query): number {
  const selection = selectionOf(query);
  if (selection !== undefined && !selection.one && selection.limit >= 1 && selection.limit !== Infinity)
    return selection.limit;
  throw new MemoirError(
    'OptionInvalid',
    'a list that grows needs a query of memoir/query with a limit of at least 1, which is the size of a page',
  );
}
