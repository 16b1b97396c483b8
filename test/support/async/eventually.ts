import { vi } from 'vitest';

/** Waits until a check passes. `vi.waitFor` gives up after a second, and a busy machine can stop a process that long. */
export const eventually = <A>(check: () => A | Promise<A>): Promise<A> =>
  vi.waitFor(check, { interval: 2, timeout: 8_000 });
