import { detached } from '../../../src/platform/async/async-context.js';

/** Runs `write` as another request would, although the body of `transactAsync` calls it. */
export const concurrently = <A>(write: () => A): A => detached(write);
