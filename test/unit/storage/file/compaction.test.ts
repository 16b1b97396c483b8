import { expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { fill, tables } from '../../../support/stores/durable-items.js';

it('keeps the snapshot that a compacted folder starts from', async () => {
  const log = new SimulatedHost().plan(new SimulatedDisk(), { segmentBytes: 1 });
  const store = await openStore({ tables, log });
  await fill(store, 2);
  await store.saveSnapshot();
  await fill(store, 1);
  await store.close();
  expect(await log.compact({ keep: 0 })).toEqual({ floor: 3, head: 3 });
  await using reopened = await openStore({ tables, log });
  expect(reopened.now().items.get('a')).toEqual({ id: 'a', n: 3 });
});
