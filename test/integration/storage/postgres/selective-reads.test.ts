import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import * as z from 'zod';

import { postgresLog } from 'memoir/log/postgres';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { emit, openRelease, put } from '../../../support/stores/releases.js';
import { compareStreams, compareTimelines, histories, openHistory } from '../../../support/stores/selective-reads.js';
import { subscribe } from '../../../support/stores/subscribers.js';

it('readers that select get the same from PostgreSQL as readers of whole batches', async () => {
  const connectionString = await createDatabase();
  for (const [i, history] of (await fc.sample(histories, { seed: 1, numRuns: 2 })).entries()) {
    const log = postgresLog({ connectionString, name: `log${i}` });
    await using store = await openHistory(log, { ...history, keep: { batches: 3 } });
    await compareStreams(store, history);
    await compareTimelines(store);
  }
});

it('a named subscriber that catches up leaves the event type of a newer release to that release', async () => {
  const connectionString = await createDatabase();
  const { onError, warnings } = collectWarnings();
  const open = (events: object) =>
    openRelease(
      { events, onError, environment: 'test', keep: { batches: 2 }, retain: 'all' },
      postgresLog({ connectionString, name: 'log', writers: 'many' }),
    );
  const Data = z.object({});
  await using older = await open({ Paid: Data });
  await emit('Paid', {})(older);
  await using newer = await open({ Paid: Data, Refunded: Data });
  await emit('Refunded', {}, 'other')(newer);
  await emit('Paid', {})(older);
  for (let i = 0; i < 10; i++) await put('other', { id: `${i}` })(older);
  expect(older.head - older.stats().log.batches).toBeGreaterThanOrEqual(3);

  const waiting = subscribe(older, { name: 'broker', from: 1, events: ['Paid'] });
  await waiting.gets('1: Paid');
  await expect.poll(warnings).toMatchObject([{ reason: 'SubscriptionStuck', event: 'Refunded', offset: 2 }]);
  await older.close();
  await subscribe(newer, { name: 'broker', events: ['Paid', 'Refunded'] }).gets('2: Refunded', '3: Paid');
});
