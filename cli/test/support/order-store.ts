import * as t from 'io-ts';
import { bytes, date, table } from 'memoir';

const Order = t.strict({
  id: t.bigint,
  status: t.keyof({ PENDING: null, PAID: null, CANCELLED: null }),
  note: t.union([t.string, t.undefined]),
  paid: t.union([date, t.null]),
  total: t.string,
  payment: t.union([t.strict({ last4: t.string }, 'ByCard'), t.strict({ account: t.bigint }, 'ByTransfer')]),
  lines: t.array(t.strict({ count: t.number, weight: t.number })),
  tags: t.record(t.string, t.union([t.number, t.string, t.boolean])),
  hash: bytes,
});
export type Order = t.TypeOf<typeof Order>;

export const tables = { orders: table(Order, { primaryKey: 'id' }) };
export const events = { Paid: t.strict({ sum: t.number }) };

export const modulePath = import.meta.filename;
