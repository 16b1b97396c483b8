import { Subscription } from 'rxjs';

import { closedError } from '../client/closed-error.js';
import type { LiveSource } from './live-source.js';

/** How long a loaded query stays synced for a render that React may have dropped, in ms. */
const LOADED_MS = 30_000;

/** How long an error is cached, in ms, because React retries a failed render. A later render asks the server again. */
const FAILED_MS = 1000;

/** A component that suspends has no state and no effects, so its subscription is kept here, by client and key. */
const suspended = new WeakMap<object, Map<unknown, SuspendedQuery>>();

/** Syncs a query that is loading. Returns what the render has to throw: a promise, or the error of the query. */
export function suspendOn(client: object, key: unknown, createSource: () => LiveSource): unknown {
  const queries = suspended.get(client) ?? new Map<unknown, SuspendedQuery>();
  suspended.set(client, queries);
  if (queries.get(key)?.isLoaded === true) endSuspension(client, key);
  if (!queries.has(key)) queries.set(key, new SuspendedQuery(createSource(), () => endSuspension(client, key)));
  return queries.get(key)!.thrown();
}

/**
 * What a render on a server throws in place of a promise that would never resolve. React then sends the fallback of the
 * nearest Suspense boundary, and renders its content in the browser (react.dev/reference/react/Suspense, on server
 * errors). Next.js fails the build for any error without this digest, and names `reason` if there is no boundary
 * (next/dist/shared/lib/lazy-dynamic/bailout-to-csr.js).
 */
export function leaveToBrowser(): Error {
  const error = new Error('a client with a relative url loads only in a browser: put a Suspense boundary above it');
  return Object.assign(error, { digest: 'BAILOUT_TO_CLIENT_SIDE_RENDERING', reason: 'A memoir hook with suspend' });
}

/** Call when a component has subscribed to the query itself. */
export function handOver(client: object, key: unknown): void {
  if (suspended.get(client)?.get(key)?.isLoaded === true) endSuspension(client, key);
}

function endSuspension(client: object, key: unknown): void {
  suspended.get(client)?.get(key)?.close();
  suspended.get(client)?.delete(key);
}

class SuspendedQuery {
  isLoaded = false;
  readonly #settled: Promise<void>;
  readonly #resources = new Subscription();
  readonly #end: () => void;
  #failure: { readonly error: unknown } | undefined;

  constructor(source: LiveSource, end: () => void) {
    this.#end = end;
    this.#settled = new Promise((resolve) => {
      const settle = (failure?: { readonly error: unknown }): void => {
        if (this.isLoaded) return;
        this.isLoaded = failure === undefined;
        this.#failure = failure;
        this.#endAfter(LOADED_MS);
        resolve();
      };
      const subscription = source.live().subscribe({
        next: ({ isLoading }) => void (isLoading || settle()),
        error: (error: unknown) => settle({ error }),
        complete: () => (this.isLoaded ? end() : settle({ error: closedError() })),
      });
      this.#resources.add(subscription);
    });
  }

  thrown(): unknown {
    if (this.#failure === undefined) return this.#settled;
    this.#endAfter(FAILED_MS);
    return this.#failure.error;
  }

  close(): void {
    this.#resources.unsubscribe();
  }

  #endAfter(ms: number): void {
    const timer = setTimeout(this.#end, ms);
    this.#resources.add(() => clearTimeout(timer));
  }
}
