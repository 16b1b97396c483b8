import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openStore, planRelease, schedule, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

it('finds a timer that would be parked behind many that would fire', async () => {
  const medium = new BlockMedium();
  const options = {
    tables: { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
    events: { Due: t.strict({}) },
    log: sharedLog(() => Promise.resolve(medium.open()), { name: 'test' }),
    retain: 'all' as const,
  };
  await using store = await openStore({ ...options, timers: 'manual' });
  await store.transact((tx) => {
    for (let n = 0; n < 1100; n++) schedule(tx, 'Due', {}, { at: tx.at + 60_000 });
    schedule(tx, 'Due', {}, { at: tx.at + 120_000, key: 'last', repeat: 'weekly' });
  });
  expect((await planRelease(options)).problems).toEqual([expect.stringContaining('"last" would be parked')]);
});
