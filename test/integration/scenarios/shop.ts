// The program of all scenarios: its first release, and the projections that later releases add.
import { event, projection, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { groupBy, pipeline, put, sum } from 'memoir/folds';
import { map } from 'rxjs';
import { sessionTables } from 'memoir/server';
import * as z from 'zod';

export const Customer = z.object({ id: z.string(), email: z.string() });
const Order = z.object({ id: z.int(), customer: z.string(), total: z.int() });
const Amount = z.object({ customer: z.string(), amount: z.int() });

const tables = {
  customers: table(Customer, { primaryKey: 'id' }),
  orders: table(Order, { primaryKey: 'id' }),
  ...sessionTables(),
};
const events = {
  Registered: event(Customer, { personal: { table: 'customers', key: 'id', fields: { email: 'erased' } } }),
  Paid: event(Amount, { personal: [] }),
};
const command = commandOn(tables, events);

const register = command(
  Customer,
  (tx, customer) => {
    tx.customers.put(customer);
    tx.emit('Registered', customer, { stream: 'registrations' });
  },
  { allow: true, personal: { table: 'customers', key: 'id', fields: { email: 'erased' } } },
);
const pay = command(Amount, (tx, payment) => void tx.emit('Paid', payment), { allow: true, personal: [] });

export const commandsWithFee = (fee: number) => ({
  register,
  pay,
  order: command(
    Amount,
    (tx, { customer, amount }) => void tx.orders.insert({ id: tx.nextId('orders'), customer, total: amount + fee }),
    { allow: true, personal: [] },
  ),
});

export const shop = { environment: 'test', tables, events, commands: commandsWithFee(0) };

/** A projection of rows: the sum of each customer's orders, without those below `totalMin`. */
export const ordered = ({ version = 1, totalMin = 0 } = {}) =>
  groupBy({
    name: 'ordered',
    version,
    of: { orders: tables.orders },
    where: ({ total }) => total >= totalMin,
    by: 'customer',
    measures: { amount: sum('total') },
  });

const pointTables = { points: table(Amount, { primaryKey: 'customer' }) };

/** A pipeline of events: a customer earns `rate` points for each unit paid. */
export const points = ({ version = 1, rate = 1 } = {}) =>
  pipeline({
    name: 'points',
    version,
    events: { Paid: events.Paid },
    tables: pointTables,
    durable: true,
    pipe: ({ events: payments, saved, durable }) =>
      payments.pipe(
        map(({ data }) => data),
        durable.scan(
          'points',
          (row, { customer, amount }) => ({ customer, amount: row.amount + rate * amount }),
          { customer: '', amount: 0 },
          { per: ({ customer }) => customer },
        ),
        map((row) => put(saved.points, row)),
      ),
  });

/** A fold that reads `points`: a customer's balance after each payment. */
export const statements = projection({
  name: 'statements',
  version: 1,
  sources: pointTables,
  events: { Paid: events.Paid },
  tables: {
    statements: table(z.object({ customer: z.string(), balances: z.array(z.int()) }), { primaryKey: 'customer' }),
  },
  on: {
    Paid(tx, { data: { customer } }) {
      const earlier = tx.statements.get(customer)?.balances ?? [];
      tx.statements.put({ customer, balances: [...earlier, tx.points.get(customer)?.amount ?? 0] });
    },
  },
});

/** A fold that copies personal data from events. */
export const contacts = projection({
  name: 'contacts',
  version: 1,
  events: { Registered: events.Registered },
  tables: { contacts: table(Customer, { primaryKey: 'id' }) },
  on: { Registered: (tx, { data }) => void tx.contacts.put(data) },
});
