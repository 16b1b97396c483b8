import type { View } from 'memoir';

import type { Scale } from './population.js';
import { w, type Tables } from './tables.js';
import { sumOf } from './workload.js';

function holds<A>(condition: number, a: A, b: A): void {
  if (a !== b) throw new Error(`consistency condition ${condition} fails: ${String(a)} is not ${String(b)}`);
}

/** Checks the twelve conditions of clause 3.3.2 on memoir. They then hold for SQLite, whose tables must be equal. */
export function checkConsistency(db: View<Tables>, scale: Scale): void {
  const warehouse = db.warehouse.getOrThrow(w);
  const districts = [...db.district.scan()];
  const allPayments = [...db.payments.scan()];
  holds(1, warehouse.ytd, sumOf(districts, 'ytd'));
  holds(8, warehouse.ytd, sumOf(allPayments, 'amount'));
  for (const { id: d, ytd, nextOrder } of districts) {
    const orders = [...db.orders.scan({ prefix: [w, d] })];
    const open = [...db.newOrder.scan({ prefix: [w, d] })];
    const customers = [...db.customer.scan({ prefix: [w, d] })];
    const payments = allPayments.filter((row) => row.d === d);
    holds(2, nextOrder - 1, orders.at(-1)!.id);
    holds(2, nextOrder - 1, open.at(-1)!.o);
    holds(3, open.at(-1)!.o - open[0]!.o + 1, open.length);
    holds(4, sumOf(orders, 'lines'), db.orderLine.count({ prefix: [w, d] }));
    holds(9, ytd, sumOf(payments, 'amount'));
    // The specification leaves the deliveries out, so its condition holds only until the first one.
    holds(11, orders.length - open.length, scale.delivered + sumOf(customers, 'deliveries'));

    const paid = new Float64Array(scale.customers + 1);
    const delivered = new Float64Array(scale.customers + 1);
    for (const { c, amount } of payments) paid[c]! += amount;
    for (const order of orders) {
      const lines = [...db.orderLine.scan({ prefix: [w, d, order.id] })];
      holds(5, order.carrier === null, db.newOrder.has([w, d, order.id]));
      holds(6, order.lines, lines.length);
      for (const line of lines) holds(7, line.delivered === null, order.carrier === null);
      if (order.carrier !== null) delivered[order.c]! += sumOf(lines, 'amount');
    }
    for (const customer of customers) {
      holds(10, customer.balance, delivered[customer.id]! - paid[customer.id]!);
      holds(12, customer.balance + customer.ytd, delivered[customer.id]);
    }
  }
}
