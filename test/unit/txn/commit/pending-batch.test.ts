import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { MemoirError, openStore, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { notes: table(t.strict({ id: t.Int, text: t.string }), { primaryKey: 'id' }) };
const BLOCK_BYTES = 20_000;

it('acknowledges exactly the stored transactions if a burst needs two blocks, and the second is refused', async () => {
  const medium = new BlockMedium();
  const blocks = medium.open(undefined, BLOCK_BYTES);
  const store = await openStore({
    tables,
    retain: 'all',
    log: sharedLog(() => Promise.resolve(blocks), { name: 'test' }),
  });
  await store.transact((tx) => tx.notes.insert({ id: 0, text: '' }));
  const refusedIndex = medium.last + 2;
  const append = blocks.append.bind(blocks);
  blocks.append = (index, ...rest) =>
    index === refusedIndex ? Promise.reject(new MemoirError('LogRefused', 'full')) : append(index, ...rest);
  const text = 'x'.repeat(0.35 * BLOCK_BYTES);
  const burst = [1, 2, 3, 4].map((id) => store.transact((tx) => tx.notes.insert({ id, text })));
  const outcomes = await Promise.allSettled(burst);
  blocks.append = append;
  await store.close();

  const reopened = await openStore({
    tables,
    retain: 'all',
    log: sharedLog(() => Promise.resolve(medium.open()), { name: 'test' }),
  });
  const stored = Array.from(reopened.now().notes.scan(), ({ id }) => id);
  await reopened.close();
  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'rejected']);
  expect(stored).toEqual([0, 1, 2]);
});
