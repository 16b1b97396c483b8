// The function that runs under the purity guard now. This file is apart from the guard, so that the core can leave a
// guarded call without bundling the guard.

import type { MemoirError } from '../errors.js';

/** What a guarded function gets instead of the host's clock and `Math.random`. */
export interface BatchValues {
  /** Milliseconds since 1970. */
  readonly at: number;
  random(): number;
}

/** Stand-ins with which a function runs again, to show whether its result depends on the time or on random numbers. */
export const LONG_AGO: BatchValues = { at: 0, random: () => 0 };
export const FAR_AHEAD: BatchValues = { at: /* @__PURE__ */ Date.UTC(9000, 0), random: () => 0.999 };

export interface GuardedCall {
  /** Names the function in errors. Undefined if the guard refuses nothing. */
  readonly name: string | undefined;
  readonly batch: BatchValues | undefined;
  readonly allowsNodeCrypto: boolean;
  readonly onUse: ((global: string) => void) | undefined;
  /** The error for the first global that was refused. */
  violation: MemoirError | undefined;
}

export const running: { call: GuardedCall | undefined } = { call: undefined };

/** Runs code of memoir, or a callback such as `onError`, with the real clock and the real randomness. */
export function outsideGuard<A>(run: () => A): A {
  const { call } = running;
  if (call === undefined) return run();
  running.call = undefined;
  try {
    return run();
  } finally {
    running.call = call;
  }
}
