// Warns in development of a query whose key changes at each render. The key of a search field or a slider does that,
// too, so a change alone proves nothing. What counts is a change between renders that have the same props and state.

import { useRef, useState } from 'react';

/** A component is tested after this many changes of its key. */
const CHANGES_PER_TEST = 5;

/** The renders in a test. The first few may differ for a component that adjusts its own state while it renders. */
const REPEATS = 3;

/**
 * How many consecutive Suspense retries must use a new key to trigger the warning. Fast input on a busy machine can
 * also change the key for many retries, but only an unstable key does so for ever.
 */
const MISSES_MAX = 50;

/** Bounds the busy wait for a clock tick, in case the clock stands still, as under fake timers. */
const CLOCK_READS_MAX = 100_000;

/** The clients and stores that have had their warning. */
const warned = new WeakSet<object>();

const retryChecks = new WeakMap<object, RetryCheck>();

/**
 * Tests a component whose key keeps changing. If state is set during a render, React discards the output and calls the
 * component again at once (react.dev/reference/react/useState), so no event can change the key in between.
 */
export function useKeyCheck(from: object, key: unknown): void {
  const seen = useRef({ key, changes: 0 }).current;
  const [test, setTest] = useState<{ readonly key: string; readonly repeats: number }>();
  if (typeof key === 'string' && key !== seen.key) seen.changes++;
  seen.key = key;

  function repeatRender(repeats: number): void {
    awaitClockTick();
    setTest({ key: key as string, repeats });
  }

  if (test === undefined) {
    if (seen.changes < CHANGES_PER_TEST) return;
    seen.changes = 0;
    if (isDevelopment() && !warned.has(from)) repeatRender(1);
  } else if (key !== test.key && test.repeats < REPEATS) {
    repeatRender(test.repeats + 1);
  } else {
    if (key !== test.key) warn(from, test.key, key);
    setTest(undefined);
  }
}

/** The check of a client's suspended components; undefined in production. */
export function retryCheckOf(client: object): RetryCheck | undefined {
  if (warned.has(client) || !isDevelopment()) return undefined;
  if (!retryChecks.has(client)) retryChecks.set(client, new RetryCheck(client));
  return retryChecks.get(client);
}

/**
 * Detects unstable keys in suspended components, which keep no state. React retries the render when a query has loaded.
 * If the key is stable, the retry uses a key on which an earlier render suspended.
 */
class RetryCheck {
  readonly #client: object;
  readonly #awaited = new Set<unknown>();
  /** The key whose result has arrived since the last render. */
  #loaded: unknown;
  #misses = 0;

  constructor(client: object) {
    this.#client = client;
  }

  suspended(key: unknown, thrown: unknown): void {
    if (this.#loaded !== undefined) this.#misses = this.#awaited.has(key) ? 0 : this.#misses + 1;
    if (this.#misses === MISSES_MAX) warn(this.#client, this.#loaded, key);
    this.#loaded = undefined;
    this.#awaited.add(key);
    if (thrown instanceof Promise) void thrown.then(() => (this.#loaded = key));
  }

  rendered(key: unknown): void {
    if (!this.#awaited.delete(key)) return;
    this.#loaded = undefined;
    this.#misses = 0;
  }
}

function warn(from: object, before: unknown, after: unknown): void {
  if (warned.has(from)) return;
  warned.add(from);
  console.warn(
    'memoir: a query changes at each render, so it subscribes again each time, and on a client it never finishes ' +
      'loading. Compute values such as Date.now() outside the render, or keep them in state above any component ' +
      `that suspends. The query was ${String(before)}, and then ${String(after)}`,
  );
}

/** Busy-waits for the next millisecond, so that a key built from `Date.now()` differs between two renders. */
function awaitClockTick(): void {
  const start = Date.now();
  let reads = 0;
  while (Date.now() === start && reads < CLOCK_READS_MAX) reads++;
}

/** Bundlers replace this expression, as they do in React itself. A page without a bundler has no `process`. */
function isDevelopment(): boolean {
  try {
    return process.env.NODE_ENV !== 'production';
  } catch {
    return false;
  }
}
