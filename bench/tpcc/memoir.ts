import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { createStore, openStore, type DurableStore, type Transaction, type View } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { checkConsistency } from './consistency.js';
import { DISTRICTS, INFO_FIELDS, tables, w, type NamedRow, type Tables } from './tables.js';
import {
  charged,
  isBrand,
  isRead,
  middle,
  paymentNote,
  restocked,
  rolledBack,
  sumOf,
  UnknownItem,
  type Database,
  type Inputs,
} from './workload.js';

const ROWS_PER_LOAD = 1000;

/** A store in memory or in a folder. */
export async function openMemoir(dir: string | undefined): Promise<Database> {
  const options = { tables };
  const durable = dir === undefined ? undefined : await openStore({ ...options, log: fileLog({ dir }) });
  // Its results are awaited, so a store in memory can have the same type.
  const store = durable ?? (createStore({ ...options, keep: { batches: 100_000 } }) as unknown as DurableStore<Tables>);
  const transact = async (body: (tx: Transaction<Tables>) => number) => (await store.transact(body)).result;
  const insert = (rows: NamedRow[]) =>
    transact((tx) => rows.map(([name, row]) => tx[name].insert(row as never)).length);
  return {
    async load(rows) {
      const pending: NamedRow[] = [];
      for (const row of rows) {
        if (pending.push(row) < ROWS_PER_LOAD) continue;
        await insert(pending.splice(0));
        await setImmediate();
      }
      await insert(pending);
      await durable?.saveSnapshot();
    },
    run: (request) =>
      isRead(request)
        ? Promise.resolve(store.read((db) => reads[request.kind](db, request as never)))
        : transact((tx) => writes[request.kind](tx, request as never)).catch(rolledBack),
    rows: (name) => store.read((db) => [...(db[name] as { scan(): Iterable<object> }).scan()]),
    storedBytes: () =>
      readdirSync(dir!)
        .filter((name) => /^log-\d+\.avro$/.test(name))
        .reduce((sum, name) => sum + statSync(join(dir!, name)).size, 0),
    checkConsistency: (scale) => store.read((db) => checkConsistency(db, scale)),
    close: () => store.close(),
  };
}

function customerOf({ customer }: Pick<View<Tables>, 'customer'>, d: number, who: number | string) {
  if (typeof who === 'number') return customer.getOrThrow([w, d, who]);
  return middle([...customer.scan('byName', { prefix: [w, d, who] })]);
}

const writes = {
  newOrder(tx: Transaction<Tables>, { d, c, lines, at }: Inputs['newOrder']): number {
    const { tax, nextOrder: o } = tx.district.getOrThrow([w, d]);
    tx.district.update([w, d], { nextOrder: o + 1 });
    tx.orders.insert({ w, d, id: o, c, entered: new Date(at), carrier: null, lines: lines.length, allLocal: 1 });
    tx.newOrder.insert({ w, d, o });
    let sum = 0;
    let brands = 0;
    for (const [i, { item: id, quantity }] of lines.entries()) {
      const item = tx.item.get(id);
      if (item === undefined) throw new UnknownItem();
      const stock = tx.stock.getOrThrow([w, id]);
      const amount = quantity * item.price;
      const info = stock[INFO_FIELDS[d - 1]!];
      tx.stock.update([w, id], {
        quantity: restocked(stock.quantity, quantity),
        ytd: stock.ytd + quantity,
        orders: stock.orders + 1,
      });
      tx.orderLine.insert({ w, d, o, n: i + 1, item: id, supplier: w, delivered: null, quantity, amount, info });
      sum += amount;
      if (isBrand(item.data, stock.data)) brands++;
    }
    return brands + charged(sum, tx.customer.getOrThrow([w, d, c]).discount, tax + tx.warehouse.getOrThrow(w).tax);
  },

  payment(tx: Transaction<Tables>, { id, d, who, amount, at }: Inputs['payment']): number {
    const warehouse = tx.warehouse.getOrThrow(w);
    const district = tx.district.getOrThrow([w, d]);
    const { id: c, balance, ytd, payments, credit, data } = customerOf(tx, d, who);
    tx.warehouse.update(w, { ytd: warehouse.ytd + amount });
    tx.district.update([w, d], { ytd: district.ytd + amount });
    tx.customer.update([w, d, c], {
      balance: balance - amount,
      ytd: ytd + amount,
      payments: payments + 1,
      ...(credit === 'BC' && { data: (paymentNote(c, d, amount) + data).slice(0, 500) }),
    });
    const names = `${warehouse.name}    ${district.name}`;
    tx.payments.insert({ id, c, cd: d, cw: w, d, w, date: new Date(at), amount, data: names });
    return balance - amount;
  },

  delivery(tx: Transaction<Tables>, { carrier, at }: Inputs['delivery']): number {
    let total = 0;
    for (let d = 1; d <= DISTRICTS; d++) {
      const o = tx.newOrder.first({ prefix: [w, d] })?.o;
      if (o === undefined) continue;
      tx.newOrder.delete([w, d, o]);
      const { c } = tx.orders.update([w, d, o], { carrier });
      const lines = [...tx.orderLine.scan({ prefix: [w, d, o] })];
      for (const { n } of lines) tx.orderLine.update([w, d, o, n], { delivered: new Date(at) });
      const sum = sumOf(lines, 'amount');
      const { balance, deliveries } = tx.customer.getOrThrow([w, d, c]);
      tx.customer.update([w, d, c], { balance: balance + sum, deliveries: deliveries + 1 });
      total += sum;
    }
    return total;
  },
};

const reads = {
  orderStatus(db: View<Tables>, { d, who }: Inputs['orderStatus']): number {
    const { id: c, balance } = customerOf(db, d, who);
    const order = db.orders.last('byCustomer', { prefix: [w, d, c] })!;
    return balance + sumOf([...db.orderLine.scan({ prefix: [w, d, order.id] })], 'amount');
  },

  stockLevel(db: View<Tables>, { d, below }: Inputs['stockLevel']): number {
    const { nextOrder } = db.district.getOrThrow([w, d]);
    const low = new Set<number>();
    for (const { item } of db.orderLine.scan({ gte: [w, d, nextOrder - 20], lt: [w, d, nextOrder] }))
      if (db.stock.getOrThrow([w, item]).quantity < below) low.add(item);
    return low.size;
  },
};
