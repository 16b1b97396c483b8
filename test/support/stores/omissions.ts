import { beforeEach, vi } from 'vitest';

import { NameSearch } from '../../../src/releases/schema-changes/name-search.js';
import { StrandedWork } from '../../../src/store/planning/waiting-work.js';

/**
 * For tests of what a store does with data and work that it does not define. It lets a new release open as a rollback
 * does, so that a test need not first record each of its releases in the log.
 */
export function openAsRollbacks(): void {
  beforeEach(() => {
    const spies = [
      vi.spyOn(NameSearch.prototype, 'found', 'get').mockReturnValue([]),
      vi.spyOn(StrandedWork.prototype, 'refuse').mockReturnValue(),
    ];
    return () => {
      for (const spy of spies) spy.mockRestore();
    };
  });
}
