import { expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import { fakeMinutes } from '../../../support/async/fake-time.js';
import { gate, tables } from '../../../support/effects/mail-effects.js';

it('reports a consumer whose handler hangs, and not one that has finished', async () => {
  const pass = fakeMinutes(60);
  const errors: unknown[] = [];
  using store = createStore({ tables, onError: (error) => void errors.push(error) });
  store.consume(() => gate().passed, { policy: 'coalesceByKey', label: 'search' });
  store.consume(() => Promise.resolve(), { policy: 'coalesceByKey' });
  store.transact((tx) => tx.tickets.insert({ id: 't1' }));
  await pass(6);
  expect(errors).toMatchObject([{ reason: 'ConsumerHanging', holder: 'search', offset: 1 }]);
});
