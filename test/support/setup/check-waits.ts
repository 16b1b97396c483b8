import { afterAll, vi } from 'vitest';

import { pendingWaits } from './pending-waits.js';

// This runs before each file. It stops the stores that an earlier file has left open, so that only that one fails.
pendingWaits.clear();

// Files that share a process share `platform`, too: a store that one leaves open takes part in the tests of the next,
// and if those replace `platform.wait` by a function that resolves at once, its loops never end.
afterAll(async () => {
  const findWait = () => {
    for (const origin of pendingWaits) throw new Error('the tests have left a store open', { cause: origin });
  };
  await vi.waitFor(findWait, { interval: 5, timeout: 8_000 });
});
