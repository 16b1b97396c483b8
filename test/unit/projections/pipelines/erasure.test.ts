import { put } from 'memoir/folds';
import { map, scan } from 'rxjs';
import { expect, it } from 'vitest';

import { paymentStore, totalsOf } from '../../../support/stores/payment-pipelines.js';

it('a pipeline that lags behind an erasure does not write the erased value back', async () => {
  const { store } = paymentStore();
  // Each change writes a row that lists all cities so far.
  const route = totalsOf(({ changes, saved }) =>
    changes.pipe(
      scan((cities, { after }) => `${cities}/${after?.city ?? ''}`, saved.totals.last()?.user ?? ''),
      map((user) => put(saved.totals, { user, sum: 0 })),
    ),
  );
  store.transact((tx) => tx.users.put({ id: 'u1', city: 'York' }));
  const totals = await store.project(route, { batches: 1 });
  // The pipeline lags behind these, so it is corrected with a batch that has input.
  for (let i = 0; i < 200; i++) store.transact((tx) => tx.users.put({ id: 'u2', city: `${i % 2}` }));
  await store.erase({ table: 'users', key: 'u1' });
  await totals.waitFor(store.head);
  expect([...totals.now().totals.scan()].filter(({ user }) => user.includes('York'))).toHaveLength(0);
  expect(totals.now().totals.size).toBeGreaterThanOrEqual(200);
});
