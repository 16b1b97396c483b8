import { setTimeout as sleep } from 'node:timers/promises';

import { expect, it } from 'vitest';
import * as z from 'zod';

import { openStore, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const users = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const orders = table(z.object({ id: z.int(), user: z.string() }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});

it('an erasure does not use up its attempts while one write waits for a slow log', async () => {
  const blocks = new BlockMedium().openErasable();
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'slow' });
  await using store = await openStore({ tables: { users, orders }, log, retain: 'all' });
  await store.transact((tx) => tx.users.insert({ id: 'u1' }));
  const append = blocks.append.bind(blocks);
  const read = blocks.read.bind(blocks);
  let writing: Promise<unknown> | undefined;
  blocks.append = (...args) => sleep(500).then(() => append(...args));
  // The write begins when the erasure has begun to read the history.
  blocks.read = (...args) => {
    if (store.holders().length > 0) writing ??= store.transact((tx) => tx.orders.insert({ id: 1, user: 'u1' }));
    return read(...args);
  };
  expect(await store.erase({ table: 'users', key: 'u1' })).toMatchObject({ batches: [1, 2] });
  await writing;
});
