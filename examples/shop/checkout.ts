/**
 * A saga: an order reserves its item and is charged. If the charge is declined or takes too long, the item goes back
 * into stock, and a charge that succeeds after that is refunded. docs/changes/timers.md explains it.
 */
import * as t from 'io-ts';
import {
  effects,
  openStore,
  schedule,
  table,
  unschedule,
  type DurableStore,
  type OpenOptions,
  type Transaction,
} from 'memoir';

export const PAYMENT_MS = 15 * 60_000;

const Status = t.keyof({ waiting: null, paid: null, cancelled: null, refunding: null, refunded: null });

const tables = {
  stock: table(t.strict({ item: t.string, count: t.Int }), { primaryKey: 'item' }),
  orders: table(t.strict({ id: t.string, item: t.string, status: Status }), { primaryKey: 'id' }),
};

const events = {
  PaymentRequested: t.strict({ order: t.string, cents: t.Int }),
  PaymentOverdue: t.strict({ order: t.string }),
  RefundRequested: t.strict({ order: t.string }),
};

export type Checkout = DurableStore<typeof tables, typeof events>;
type Tx = Transaction<typeof tables, typeof events>;

/** A payment provider. A call with a key that it has seen does nothing, and gets the first answer. */
export interface Payments {
  charge(order: string, cents: number, key: string): Promise<'charged' | 'declined'>;
  refund(order: string, key: string): Promise<void>;
}

/** Starts the saga. */
export function placeOrder(tx: Tx, order: string, item: string, cents: number): void {
  const { count } = tx.stock.getOrThrow(item);
  if (count === 0) throw new Error(`${item} is sold out`);
  tx.stock.update(item, { count: count - 1 });
  tx.orders.insert({ id: order, item, status: 'waiting' });
  tx.emit('PaymentRequested', { order, cents });
  schedule(tx, 'PaymentOverdue', { order }, { at: tx.at + PAYMENT_MS, key: `pay-${order}` });
}

function recordCharge(tx: Tx, order: string): void {
  const { status } = tx.orders.getOrThrow(order);
  if (status === 'waiting') {
    tx.orders.update(order, { status: 'paid' });
    unschedule(tx, `pay-${order}`);
  } else if (status === 'cancelled') {
    tx.orders.update(order, { status: 'refunding' });
    tx.emit('RefundRequested', { order });
  }
}

function cancel(tx: Tx, order: string): void {
  const { status, item } = tx.orders.getOrThrow(order);
  // The charge can be recorded after the timer has fired, and before its effect runs.
  if (status !== 'waiting') return;
  tx.orders.update(order, { status: 'cancelled' });
  tx.stock.update(item, (stock) => ({ ...stock, count: stock.count + 1 }));
  unschedule(tx, `pay-${order}`);
}

/** Opens the store, which continues all sagas where its log has left them. */
export function openCheckout(
  payments: Payments,
  options: Pick<OpenOptions<typeof tables>, 'log' | 'environment' | 'clock' | 'timers'>,
): Promise<Checkout> {
  // After a crash, a handler runs again with the same key. As the id, the key makes its transaction run once.
  const once = async (key: string, body: (tx: Tx) => unknown): Promise<void> => {
    const store = await opening;
    await store.transact(body, { id: key });
  };
  const provider = effects({
    name: 'provider',
    events,
    on: {
      async PaymentRequested({ data: { order, cents } }, { key }) {
        const answer = await payments.charge(order, cents, key);
        await once(key, (tx) => (answer === 'charged' ? recordCharge(tx, order) : cancel(tx, order)));
      },
      async RefundRequested({ data: { order } }, { key }) {
        await payments.refund(order, key);
        await once(key, (tx) => tx.orders.update(order, { status: 'refunded' }));
      },
    },
  });
  // An effect of its own: calls to a provider that hangs can use up the `concurrency` of the other one.
  const timeouts = effects({
    name: 'timeouts',
    events,
    on: { PaymentOverdue: ({ data }, { key }) => once(key, (tx) => cancel(tx, data.order)) },
  });
  const opening: Promise<Checkout> = openStore({
    ...options,
    tables,
    events,
    effects: [provider, timeouts],
  });
  return opening;
}
