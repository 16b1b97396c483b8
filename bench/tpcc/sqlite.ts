import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate } from 'node:timers/promises';

import { columnsOf, DISTRICTS, INFO_FIELDS, NAMES, schemas, tables, w, type Name, type Rows } from './tables.js';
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

interface Statement<R> {
  run(...values: unknown[]): void;
  get(...values: unknown[]): R | undefined;
  all(...values: unknown[]): R[];
}

/** Returns the statement for a text, which is prepared only once. */
type Sql = <R = object>(text: string) => Statement<R>;

/** https://sqlite.org/withoutrowid.html advises this for small rows with a composite key. */
const WITHOUT_ROWID: readonly Name[] = ['district', 'newOrder', 'orders', 'orderLine'];

const INSERT = Object.fromEntries(
  NAMES.map((name) => [name, `insert into ${name} values (${Object.keys(schemas[name].shape).fill('?').join()})`]),
) as Record<Name, string>;
const SELECT_STOCK = INFO_FIELDS.map((name) => `select quantity, data, ${name} from stock where w=? and item=?`);

function createTable(name: Name): string {
  const columns = Object.entries<{ type: string }>(schemas[name].shape).map(
    ([field, { type }]) =>
      `${field} ${type === 'string' || type === 'enum' ? 'text' : 'integer'} ${type === 'nullable' ? '' : 'not null'}`,
  );
  const options = WITHOUT_ROWID.includes(name) ? 'strict, without rowid' : 'strict';
  return `create table ${name} (${columns.join()}, primary key (${tables[name].primaryKey.join()})) ${options}`;
}

/** SQLite with a synced write-ahead log, and a cache that holds all pages. */
export function openSqlite(dir: string | undefined): Database {
  const db = new DatabaseSync(dir === undefined ? ':memory:' : join(dir, 'db'));
  db.exec('pragma journal_mode=wal; pragma synchronous=full; pragma cache_size=-262144; pragma temp_store=memory');
  for (const name of NAMES) db.exec(createTable(name));
  db.exec('create index byName on customer (w, d, last, first); create index byCustomer on orders (w, d, c, id)');
  const prepared = new Map<string, unknown>();
  const sql: Sql = (text) => (prepared.get(text) ?? prepared.set(text, db.prepare(text)).get(text)) as never;

  // As in memoir, the writes of one turn of the event loop share a commit.
  let sharedCommit: Promise<void> | undefined;
  const commitAfterTurn = async (): Promise<void> => {
    sql('begin').run();
    await setImmediate();
    sql('commit').run();
    sharedCommit = undefined;
  };

  return {
    load(rows) {
      db.exec('begin');
      for (const [name, row] of rows) sql(INSERT[name]).run(...columnsOf(row));
      db.exec('commit; analyze');
    },
    async run(request, inFlight) {
      if (isRead(request)) return transactions[request.kind](sql, request as never);
      if (inFlight > 1) sharedCommit ??= commitAfterTurn();
      let answer: number;
      sql('savepoint request').run();
      try {
        answer = transactions[request.kind](sql, request as never);
      } catch (error) {
        sql('rollback to request').run();
        answer = rolledBack(error);
      }
      sql('release request').run();
      await sharedCommit;
      return answer;
    },
    rows: (name) => sql(`select * from ${name} order by ${tables[name].primaryKey.join()}`).all(),
    storedBytes: () =>
      sql<{ n: number }>('select page_count * page_size n from pragma_page_count, pragma_page_size').get()!.n,
    close: () => db.close(),
  };
}

function customerId(sql: Sql, d: number, who: number | string): number {
  if (typeof who === 'number') return who;
  const byName = sql<Rows['customer']>('select id from customer where w=? and d=? and last=? order by first');
  return middle(byName.all(w, d, who)).id;
}

function districtOf(sql: Sql, d: number) {
  return sql<Rows['district']>('select tax, nextOrder from district where w=? and id=?').get(w, d)!;
}

/** They select the columns that the specification names, even those that the answer does not need. */
const transactions = {
  newOrder(sql: Sql, { d, c, lines, at }: Inputs['newOrder']): number {
    const { tax, nextOrder: o } = districtOf(sql, d);
    sql('update district set nextOrder=? where w=? and id=?').run(o + 1, w, d);
    sql(INSERT.orders).run(w, d, o, c, at, null, lines.length, 1);
    sql(INSERT.newOrder).run(w, d, o);
    const take = sql('update stock set quantity=?, ytd=ytd+?, orders=orders+1 where w=? and item=?');
    let sum = 0;
    let brands = 0;
    for (const [i, { item: id, quantity }] of lines.entries()) {
      const item = sql<Rows['item']>('select price, name, data from item where id=?').get(id);
      if (item === undefined) throw new UnknownItem();
      const stock = sql<Rows['stock']>(SELECT_STOCK[d - 1]!).get(w, id)!;
      const amount = quantity * item.price;
      take.run(restocked(stock.quantity, quantity), quantity, w, id);
      sql(INSERT.orderLine).run(w, d, o, i + 1, id, w, null, quantity, amount, stock[INFO_FIELDS[d - 1]!]);
      sum += amount;
      if (isBrand(item.data, stock.data)) brands++;
    }
    const { discount } = sql<Rows['customer']>(
      'select discount, last, credit from customer where w=? and d=? and id=?',
    ).get(w, d, c)!;
    const warehouse = sql<Rows['warehouse']>('select tax from warehouse where id=?').get(w)!;
    return brands + charged(sum, discount, tax + warehouse.tax);
  },

  payment(sql: Sql, { id, d, who, amount, at }: Inputs['payment']): number {
    const warehouse = sql<Rows['warehouse']>(
      'select name, street1, street2, city, state, zip from warehouse where id=?',
    ).get(w)!;
    const district = sql<Rows['district']>(
      'select name, street1, street2, city, state, zip from district where w=? and id=?',
    ).get(w, d)!;
    const c = customerId(sql, d, who);
    const { credit, balance } = sql<Rows['customer']>(
      `select first, middle, last, street1, street2, city, state, zip, phone, since, credit, creditLimit, discount,
       balance from customer where w=? and d=? and id=?`,
    ).get(w, d, c)!;
    sql('update warehouse set ytd=ytd+? where id=?').run(amount, w);
    sql('update district set ytd=ytd+? where w=? and id=?').run(amount, w, d);
    const pay = sql('update customer set balance=balance-?, ytd=ytd+?, payments=payments+1 where w=? and d=? and id=?');
    pay.run(amount, amount, w, d, c);
    if (credit === 'BC') {
      const note = paymentNote(c, d, amount);
      sql('update customer set data=substr(?||data, 1, 500) where w=? and d=? and id=?').run(note, w, d, c);
    }
    sql(INSERT.payments).run(id, c, d, w, d, w, at, amount, `${warehouse.name}    ${district.name}`);
    return balance - amount;
  },

  delivery(sql: Sql, { carrier, at }: Inputs['delivery']): number {
    const amountOf = sql<{ sum: number }>('select sum(amount) sum from orderLine where w=? and d=? and o=?');
    const charge = sql('update customer set balance=balance+?, deliveries=deliveries+1 where w=? and d=? and id=?');
    let total = 0;
    for (let d = 1; d <= DISTRICTS; d++) {
      const o = sql<Rows['newOrder']>('select o from newOrder where w=? and d=? order by o limit 1').get(w, d)?.o;
      if (o === undefined) continue;
      sql('delete from newOrder where w=? and d=? and o=?').run(w, d, o);
      const { c } = sql<Rows['orders']>('select c from orders where w=? and d=? and id=?').get(w, d, o)!;
      sql('update orders set carrier=? where w=? and d=? and id=?').run(carrier, w, d, o);
      sql('update orderLine set delivered=? where w=? and d=? and o=?').run(at, w, d, o);
      const { sum } = amountOf.get(w, d, o)!;
      charge.run(sum, w, d, c);
      total += sum;
    }
    return total;
  },

  orderStatus(sql: Sql, { d, who }: Inputs['orderStatus']): number {
    const c = customerId(sql, d, who);
    const { balance } = sql<Rows['customer']>(
      'select balance, first, middle, last from customer where w=? and d=? and id=?',
    ).get(w, d, c)!;
    const order = sql<Rows['orders']>(
      `select id, entered, carrier from orders indexed by byCustomer
       where w=? and d=? and c=? order by id desc limit 1`,
    ).get(w, d, c)!;
    const lines = sql<Rows['orderLine']>(
      'select item, supplier, quantity, amount, delivered from orderLine where w=? and d=? and o=?',
    ).all(w, d, order.id);
    return balance + sumOf(lines, 'amount');
  },

  stockLevel(sql: Sql, { d, below }: Inputs['stockLevel']): number {
    const { nextOrder } = districtOf(sql, d);
    return sql<{ n: number }>(
      `select count(distinct s.item) n from orderLine l cross join stock s on s.w=l.w and s.item=l.item
       where l.w=? and l.d=? and l.o>=? and l.o<? and s.quantity<?`,
    ).get(w, d, nextOrder - 20, nextOrder, below)!.n;
  },
};
