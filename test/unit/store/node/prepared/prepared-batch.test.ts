import { expect, it } from 'vitest';

import { createStore } from '../../../../../src/entries/index.js';
import { createBatch } from '../../../../../src/log/batch.js';
import type { FullParts } from '../../../../../src/store/full-parts.js';
import { encodePrepared } from '../../../../../src/store/node/prepared/prepared-batch.js';
import { PreparedBatches } from '../../../../../src/store/node/prepared/prepared-batches.js';
import { STORE_PARTS } from '../../../../../src/store/store-reader.js';
import { tables } from '../../../../support/stores/durable-items.js';

const partsOf = (store: object) => (store as { [STORE_PARTS](): { parts: FullParts } })[STORE_PARTS]().parts;

it('ignores a batch that was prepared for the same offset of another lineage', async () => {
  using original = createStore({ tables, lineage: 'original' });
  using restored = createStore({ tables, lineage: 'restored' });
  const batch = createBatch({
    offset: 1,
    at: 0,
    id: undefined,
    meta: {},
    changes: [],
    events: [],
    sequences: { ids: 7 },
  });
  const bytes = await encodePrepared(partsOf(original), { batch });
  const decodeIn = (store: object) => new PreparedBatches(store, () => {}).decode(bytes);
  expect(decodeIn(original)).toMatchObject({ batch: { sequences: { ids: 7 } } });
  expect(decodeIn(restored)).toBeUndefined();
});
