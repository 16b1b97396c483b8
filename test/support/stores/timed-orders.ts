// Orders that a timer cancels. The id of an order tells its command how to behave.
import * as z from 'zod';

import { commandOn, Rejection, sessionTables } from '../../../src/entries/commands.js';
import { schedule, table } from '../../../src/entries/index.js';

export const Order = z.object({ id: z.string() });
export const tables = {
  cancelled: table(Order.extend({ times: z.number() }), { primaryKey: 'id' }),
  ...sessionTables(),
};
export const command = commandOn(tables);

export const cancel = command(Order, (tx, { id }): void => {
  tx.cancelled.put({ id, times: (tx.cancelled.get(id)?.times ?? 0) + 1 });
  if (id === 'rejected') throw new Rejection('Shipped', 'it is too late');
  if (id === 'failing') throw new Error('a bug');
  if (id === 'missing') tx.cancelled.getOrThrow('other');
  if (id === 'again') schedule(tx, cancel, { id }, { at: 0, key: id });
});

export const place = command(
  Order.extend({ at: z.number(), repeat: z.number().optional() }),
  (tx, { id, ...when }) => schedule(tx, cancel, { id }, { ...when, key: id }),
  { allow: true },
);

export const commands = { place, cancel };
export const orders = { tables, commands };

interface Cancelled {
  readonly cancelled: { scan(): Iterable<{ readonly id: string; readonly times: number }> };
}

/** How often each order was cancelled. */
export const timesIn = (db: unknown) =>
  Object.fromEntries(Array.from((db as Cancelled).cancelled.scan(), ({ id, times }) => [id, times]));
