import { openSqlite } from '../peers/adapters/better-sqlite3.js';
import type { ReadModel } from '../peers/read-model.js';
import { transactionOf, withPayment, type Payment, type Replayed, type Revenue } from './shop.js';

/** The table and indexes of memoir's projection. */
export const REVENUE: ReadModel<Payment> = {
  table: 'revenue',
  schema: [
    'create table revenue(customer text primary key, net real not null, count int not null) without rowid',
    'create index byNet on revenue(net)',
  ],
  types: ['Paid', 'Refunded'],
  upsert:
    'insert into revenue values(?, ?, 1) ' +
    'on conflict(customer) do update set net = net + excluded.net, count = count + 1',
  valuesOf: ({ type, data }) => [data.customer, type === 'Paid' ? data.amount : -data.amount],
};

export function writeSqlite(path: string, transactions: number): void {
  const database = openSqlite(path);
  database.pragma('journal_mode=WAL');
  database.exec('begin; create table events(offset integer primary key, at int, type text, data text, meta text)');
  const insert = database.prepare('insert into events values(?, ?, ?, ?, ?)');
  for (let n = 0; n < transactions; n++) {
    const { event, meta } = transactionOf(n);
    insert.run(n + 1, Date.now(), event.type, JSON.stringify(event.data), JSON.stringify(meta));
  }
  database.exec('commit');
  database.close();
}

export function replaySqlite(path: string): Replayed {
  const database = openSqlite(path);
  const rows = new Map<string, Revenue>();
  const begin = performance.now();
  const payments = database.prepare("select * from events where type in ('Paid', 'Refunded') order by offset");
  for (const { type, data } of payments.iterate() as Iterable<{ type: string; data: string }>) {
    const payment = { type, data: JSON.parse(data) as unknown } as Payment;
    rows.set(payment.data.customer, withPayment(rows.get(payment.data.customer), payment));
  }
  return { ms: performance.now() - begin, rows: rows.values() };
}
