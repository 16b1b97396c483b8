import { openStore, readAt } from 'memoir';
import { sharedLog } from 'memoir/log/shared';
import { expect, it } from 'vitest';

import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, prices, tables, wealth } from '../../../support/projections/auctions.js';

it.each([
  ['the snapshot before the builds', false],
  ['a later snapshot', true],
])('a reader of a shared log refuses projections that are not built yet, starting from %s', async (_, isLater) => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'auctions' });
  const first = { tables, events, log, keep: { batches: 2 }, retain: 'all', projectionPast: 'recorded' } as const;
  const old = await openStore(first);
  await old.transact((tx) => {
    tx.people.put({ id: 'ada', n: 1 });
    tx.emit('Listed', { item: 'lamp', person: 'ada', n: 2 });
  });
  await old.saveSnapshot();
  await old.close();

  const second = { ...first, projections: [wealth(), prices()] } as const;
  await using writer = await openStore(second);
  if (isLater) {
    for (const n of [2, 3, 4]) await writer.transact((tx) => tx.people.put({ id: 'ada', n }));
    await writer.saveSnapshot();
  }
  await using reader = await openStore({ ...second, readOnly: true });
  const sizes = (table: 'wealth' | 'prices') =>
    Promise.all([1, 2, 3].map((offset) => readAt(reader, offset, (db) => db[table].size).catch(() => 'refused')));
  expect(await sizes('wealth')).toEqual(['refused', 1, 1]);
  expect(await sizes('prices')).toEqual(['refused', 'refused', 1]);
});
