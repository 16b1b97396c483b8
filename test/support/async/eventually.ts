import { vi } from 'vitest';

/** Waits until a check passes. `vi.waitFor` gives up after a second, which is too short on a busy machine. */
export const eventually = <A>(check: () => A | Promise<A>): Promise<A> =>
  vi.waitFor(check, { interval: 2, timeout: 8_000 });
