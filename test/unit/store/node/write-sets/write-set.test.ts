import { expect, it } from 'vitest';

import { createStore } from '../../../../../src/entries/index.js';
import { createBatch } from '../../../../../src/log/batch.js';
import type { FullParts } from '../../../../../src/store/full-parts.js';
import { encodeWriteSet } from '../../../../../src/store/node/write-sets/write-set.js';
import { WriteSets } from '../../../../../src/store/node/write-sets/write-sets.js';
import { STORE_PARTS } from '../../../../../src/store/store-reader.js';
import { tables } from '../../../../support/stores/durable-items.js';

const partsOf = (store: object) => (store as { [STORE_PARTS](): { parts: FullParts } })[STORE_PARTS]().parts;

it('ignores a write set that was computed for the same offset of another lineage', async () => {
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
  const bytes = await encodeWriteSet(partsOf(original), { batch });
  const decodeIn = (store: object) => new WriteSets(store, () => {}).decode(bytes);
  expect(decodeIn(original)).toMatchObject({ batch: { sequences: { ids: 7 } } });
  expect(decodeIn(restored)).toBeUndefined();
});
