/**
 * A saga: an order reserves its item and is charged. If the charge is declined or takes too long, the item goes back
 * into stock, and a charge that succeeds after that is refunded.
 *
 * The saga follows two rules:
 *
 * - Each step is idempotent, because an effect's handler can run twice for one event. The handler gets the same `key`
 *   both times, so pass that key to other systems as the idempotency key, and to `store.run` as `id`. If one handler
 *   runs several commands, give each its own id, such as `${key}:reserve`.
 * - A step that can come too late first checks the status in the saga's row, because the answer of a payment service
 *   can arrive after a timeout has already cancelled the order.
 */
import * as t from 'io-ts';
import { effects, openStore, schedule, table, unschedule, type OpenOptions } from 'memoir';
import { commandOn, Rejection, sessionTables } from 'memoir/commands';

export const PAYMENT_MS = 15 * 60_000;

const Status = t.keyof({ waiting: null, paid: null, cancelled: null, refunding: null, refunded: null });

const tables = {
  stock: table(t.strict({ item: t.string, count: t.Int }), { primaryKey: 'item' }),
  orders: table(t.strict({ id: t.string, item: t.string, status: Status }), { primaryKey: 'id' }),
  ...sessionTables(),
};

const events = {
  PaymentRequested: t.strict({ order: t.string, cents: t.Int }),
  RefundRequested: t.strict({ order: t.string }),
};

/** A payment provider. A call with a key that it has seen does nothing, and gets the first answer. */
export interface Payments {
  charge(order: string, cents: number, key: string): Promise<'charged' | 'declined'>;
  refund(order: string, key: string): Promise<void>;
}

const command = commandOn(tables, events);
const Order = t.strict({ order: t.string });

/** Starts the saga. */
const placeOrder = command(
  t.strict({ order: t.string, item: t.string, cents: t.Int }),
  (tx, { order, item, cents }) => {
    const { count } = tx.stock.getOrThrow(item);
    if (count === 0) throw new Rejection('SoldOut', `${item} is sold out`);
    tx.stock.update(item, { count: count - 1 });
    tx.orders.insert({ id: order, item, status: 'waiting' });
    tx.emit('PaymentRequested', { order, cents });
    schedule(tx, cancel, { order }, { at: tx.at + PAYMENT_MS, key: `pay-${order}` });
  },
);

const recordCharge = command(Order, (tx, { order }) => {
  const { status } = tx.orders.getOrThrow(order);
  if (status === 'waiting') {
    tx.orders.update(order, { status: 'paid' });
    unschedule(tx, `pay-${order}`);
  } else if (status === 'cancelled') {
    tx.orders.update(order, { status: 'refunding' });
    tx.emit('RefundRequested', { order });
  }
});

const cancel = command(Order, (tx, { order }) => {
  const { status, item } = tx.orders.getOrThrow(order);
  // The provider can decline a charge after the timer has cancelled the order.
  if (status !== 'waiting') return;
  tx.orders.update(order, { status: 'cancelled' });
  tx.stock.update(item, (stock) => ({ ...stock, count: stock.count + 1 }));
  unschedule(tx, `pay-${order}`);
});

const recordRefund = command(Order, (tx, { order }) => void tx.orders.update(order, { status: 'refunded' }));

const commands = { placeOrder, recordCharge, cancel, recordRefund };

/** Opens the store, which continues all sagas where its log has left them. */
export function openCheckout(
  payments: Payments,
  options: Pick<OpenOptions<typeof tables>, 'log' | 'environment' | 'clock' | 'timers'>,
) {
  // After a crash, a handler runs again with the same key. As the id, the key makes its command run once.
  const provider = effects({
    name: 'provider',
    events,
    on: {
      async PaymentRequested({ data: { order, cents } }, { key }): Promise<void> {
        const answer = await payments.charge(order, cents, key);
        await (await opening).run(answer === 'charged' ? 'recordCharge' : 'cancel', { order }, { id: key });
      },
      async RefundRequested({ data: { order } }, { key }): Promise<void> {
        await payments.refund(order, key);
        await (await opening).run('recordRefund', { order }, { id: key });
      },
    },
  });
  const opening = openStore({ ...options, tables, events, commands, effects: [provider] });
  return opening;
}
