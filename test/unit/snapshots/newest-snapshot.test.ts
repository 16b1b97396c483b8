import { expect, it } from 'vitest';

import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { fill, openOn } from '../../support/stores/durable-items.js';

it('reports a log as damaged if it lacks the one batch after its snapshot', async () => {
  const medium = new MemoryMedium();
  const store = await openOn(medium);
  await fill(store, 2);
  await store.saveSnapshot();
  await fill(store, 2);
  await store.close();
  const log = await medium.plan().open();
  await log.compact(4);
  await log.close();
  await expect(openOn(medium)).rejects.toMatchObject({ code: 'Damaged', floor: 4 });
});
