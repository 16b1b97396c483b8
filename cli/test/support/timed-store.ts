// A program with commands and timers, but without events.
import { schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import * as z from 'zod';

const Order = z.object({ id: z.string() });
export const tables = { cancelled: table(Order, { primaryKey: 'id' }) };

const command = commandOn(tables);
const cancel = command(Order, (tx, order) => void tx.cancelled.put(order));
const place = command(Order.extend({ at: z.number() }), (tx, { id, at }) =>
  schedule(tx, cancel, { id }, { at, key: id }),
);
export const commands = { place, cancel };
