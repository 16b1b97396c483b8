import * as fc from 'fast-check';
import { it } from 'vitest';

import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { runs } from '../../../support/setup/runs.js';
import { compareStreams, compareTimelines, histories, openHistory } from '../../../support/stores/selective-reads.js';

it('readers that select get the same as readers of whole batches, across releases and erasures', () =>
  fc.assert(
    fc.property(histories, async (history) => {
      const medium = new BlockMedium();
      const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'log' });
      await using store = await openHistory(log, history);
      await compareStreams(store, history);
      await compareTimelines(store);
    }),
    { numRuns: runs(6), endOnFailure: true },
  ));
