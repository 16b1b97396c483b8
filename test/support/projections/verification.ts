import { vi } from 'vitest';

import { Verifier } from '../../../src/projections/checks/verifier.js';

/**
 * Opens a store that serves its stored rows, as one does whose `codeVersion` has wrongly stayed the same. For tests of
 * what other mechanisms make of rows that differ from a new fold.
 */
export async function unverified<A>(open: () => Promise<A>): Promise<A> {
  using _ = vi.spyOn(Verifier.prototype, 'start').mockReturnValue();
  return await open();
}
