import { projection, readSnapshot } from 'memoir';
import { describe, expect, it } from 'vitest';

import { events, paymentStore, tables } from '../../../support/stores/payment-pipelines.js';

const options = { batches: 1 };

/** A store with ten batches, and a projection that calls `afterFold` outside each of its folds. */
function setUp(afterFold: () => unknown = () => undefined) {
  const made = paymentStore();
  for (let sum = 1; sum <= 10; sum++) made.pay('ada', sum);
  const last = projection({
    name: 'last',
    events,
    tables,
    on: {
      Paid(tx, { data }) {
        if (data.sum < 0) throw new Error('negative');
        tx.totals.put(data);
        void Promise.resolve().then(afterFold);
      },
    },
  });
  return { ...made, last };
}

describe('project', () => {
  it('waits for the head at the call, and not for later batches', async () => {
    const { store, pay, last } = setUp((): unknown => pay('bob', 1));
    const projected = await store.project(last, options);
    expect(projected.now().totals.get('ada')?.sum).toBe(10);
    expect(projected.lag).toBeGreaterThan(0);
    projected.close();
  });

  it('waits for the batches after a snapshot', async () => {
    const { store, pay, last } = setUp();
    using first = await store.project(last);
    const snapshot = await readSnapshot(await first.snapshot().toBytes());
    for (const sum of [11, 12, 13]) pay('ada', sum);
    using resumed = await store.project(last, { ...options, snapshot });
    expect(resumed.now().totals.get('ada')?.sum).toBe(13);
  });

  it('rejects if the store closes', async () => {
    const { store, last } = setUp((): unknown => store.close());
    await expect(store.project(last, options)).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('rejects if the store is restored', async () => {
    const { store, pay, last } = setUp();
    const bytes = await store.snapshot().toBytes();
    // The projection retries this batch until the restore.
    pay('ada', -1);
    const outcome = store
      .project(last, { ...options, retry: { times: 100, firstMs: 1 } })
      .catch((error: unknown) => error);
    await store.restore(bytes);
    expect(await outcome).toMatchObject({ code: 'WaitAborted' });
  });

  it('rejects with the failure that stops the projection', async () => {
    const { store, pay, last, errors } = setUp();
    pay('ada', -1);
    await expect(store.project(last, { ...options, retry: { times: 0 } })).rejects.toMatchObject({
      code: 'ProjectionFailed',
    });
    expect(errors).toEqual([]);
  });
});
