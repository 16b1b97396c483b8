import { retry, tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { createStore } from '../../../../src/entries/index.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { tables } from '../../../support/sharing/counters.js';
import { messagesOf, subscribe } from '../../../support/stores/subscribers.js';

const PAID = { events: ['Paid'], initial: false, from: 1, ackWaitMs: 1 };

/** The subscription selects the batches 2 and 4. */
function filled() {
  const { onError, warnings } = collectWarnings();
  const store = createStore({ tables, events: { Paid: z.object({}), Other: z.object({}) }, onError });
  for (const type of ['Other', 'Paid', 'Other', 'Paid', 'Other'] as const) store.transact((tx) => tx.emit(type, {}));
  const reports = (reason: string, offset: number, text: string) =>
    expect
      .poll(async () => (await warnings()).find((one) => one.reason === reason))
      .toMatchObject({ offset, message: expect.stringContaining(text) as string });
  return { store, reports };
}

it('names the oldest message without an `ack`', async () => {
  const { store, reports } = filled();
  subscribe(store, PAID, { isHolding: true });
  await reports('AckMissing', 2, 'stuck at offset 2');
});

it('says if that message belongs to a load', async () => {
  const { store, reports } = filled();
  subscribe(store, { initial: true, ackWaitMs: 1 }, { isHolding: true });
  await reports('AckMissing', 5, 'in a load of the rows at offset 5');
});

it('names the message at which the subscriber keeps failing', async () => {
  const { store, reports } = filled();
  const handled = messagesOf(store, PAID).pipe(
    tap(({ offset, ack }) => {
      if (offset === 4) throw new Error('poison');
      ack();
    }),
  );
  const subscription = handled.pipe(retry({ delay: 1 })).subscribe();
  onTestFinished(() => subscription.unsubscribe());
  await reports('SubscriptionStuck', 4, 'stuck at offset 4');
});
