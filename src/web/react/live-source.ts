import { map, NEVER, Observable } from 'rxjs';

import type { Client, Synced } from '../client/client-types.js';
import { MemoirError, type CoreStore, type Tables } from '../../core/facade.js';
import type { Query } from '../../query/facade.js';

/** One query on a client or on a local store. */
export interface LiveSource<R extends Synced<unknown> = Synced<unknown>> {
  /** True for a client, whose results can be loading. */
  readonly isSynced: boolean;
  /** A value that stays the same at least as long as nothing is written. */
  stamp(): unknown;
  /** True for a client that can never load anything, because its relative `url` needs a browser. */
  isIdle(): boolean;
  peek(): R;
  live(): Observable<R>;
}

/** The source of a hook that has no query. */
export function skippedSource<R extends Synced<unknown>>(result: R): LiveSource<R> {
  return { isSynced: false, stamp: () => 0, isIdle: () => false, peek: () => result, live: () => NEVER };
}

/** @throws `OptionInvalid` */
export function liveSource(source: unknown, query: Query): LiveSource {
  const { peek, read } = (source ?? {}) as { readonly peek?: unknown; readonly read?: unknown };
  if (typeof peek === 'function') return onClient(source as Client<Tables, unknown>, query);
  if (typeof read !== 'function')
    throw new MemoirError('OptionInvalid', 'useLive needs a client or a store: await openStore before you render');
  if (typeof query !== 'function' || ('key' in query && !('page' in query)))
    throw new MemoirError('OptionInvalid', 'useLive needs a query, with the values of its parameters');
  return onStore(source as CoreStore<Tables>, query);
}

/** Marks a client's results as loading until it connects: stored rows may be older than server-rendered ones. */
export function untilConnected<R extends Synced<unknown>>(source: LiveSource<R>, from: object): LiveSource<R> {
  const client = from as Client<Tables, unknown>;
  let isConnecting = source.isSynced;
  function mark(result: R): R {
    isConnecting &&= client.status.connection === 'connecting';
    return isConnecting ? { ...result, isLoading: true } : result;
  }
  const live = (): Observable<R> =>
    new Observable((subscriber) => {
      let last: R;
      source
        .live()
        .pipe(map((result) => mark((last = result))))
        .subscribe(subscriber);
      return client.statusChanges().subscribe(() => isConnecting && subscriber.next(mark(last)));
    });
  return isConnecting ? { ...source, peek: () => mark(source.peek()), live } : source;
}

/** Makes a store's result loading, and without a value, while its projection is being built. */
export function untilBuilt<R extends Synced<unknown>>(source: LiveSource<R>, whileLoading?: Partial<R>): LiveSource<R> {
  function peek(): R {
    try {
      return source.peek();
    } catch (error) {
      // The live query waits for the swap, or else gets the error.
      if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
      return { ...whileLoading, value: undefined, isLoading: true } as R;
    }
  }
  return { ...source, peek };
}

function onClient(client: Client<Tables, unknown>, query: Query): LiveSource {
  return {
    isSynced: true,
    // A client makes a new status whenever it has published results.
    stamp: () => client.status,
    isIdle: () => client.status.problem?.path === 'url',
    peek: () => client.peek(query),
    live: () => client.live(query),
  };
}

function onStore(store: CoreStore<Tables>, query: Query): LiveSource {
  const loaded = (value: unknown): Synced<unknown> => ({ value, isLoading: false });
  return {
    isSynced: false,
    stamp: () => `${store.lineage} ${store.head}`,
    isIdle: () => false,
    peek: () => loaded(store.read(query)),
    live: () => store.live(query).pipe(map(loaded)),
  };
}
