import { AsyncLocalStorage } from 'node:async_hooks';

import { onTestFinished } from 'vitest';

/** Records the async contexts in which callbacks run. */
export function watchContexts() {
  const request = new AsyncLocalStorage<string>();
  // An enabled storage slows the promises of later tests.
  onTestFinished(() => request.disable());
  const seen: Record<string, string[]> = {};
  const note = (callback: string): void => {
    seen[callback] = [...new Set(seen[callback]).add(request.getStore() ?? 'none')];
  };
  return { request, seen, note };
}

/** What `seen` is if these callbacks have run, always without a context. */
export const withoutContext = (...callbacks: string[]) => Object.fromEntries(callbacks.map((name) => [name, ['none']]));
