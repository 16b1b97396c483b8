import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { count, groupBy } from '../../../../src/entries/folds.js';
import { effects, messageOf, planRelease, projection, table } from '../../../../src/entries/index.js';
import { sessionTables } from '../../../../src/entries/server.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';

const Order = z.object({ id: z.number(), customer: z.string() });
const tablesWith = (Row: z.ZodType<{ id: number }>, options: object = {}) => ({
  ...tables,
  orders: table(Row, { primaryKey: 'id', ...options }),
});
const tables = {
  orders: table(Order, { primaryKey: 'id' }),
  unused: table(Order, { primaryKey: 'id' }),
  ...sessionTables(),
};
const events = { Paid: z.object({ id: z.number() }) };
const pay = commandOn(tables, events)(z.number(), (tx, id) => {
  tx.orders.insert({ id, customer: 'ada' });
  tx.emit('Paid', { id });
});

function paid(version: number, value: () => unknown = () => 1, type: z.ZodType = z.number()) {
  return projection({
    name: 'paid',
    version,
    events,
    tables: { paid: table(z.object({ id: z.number(), value: type }), { primaryKey: 'id' }) },
    on: { Paid: (tx, { data }) => void tx.paid.put({ ...data, value: value() }) },
  });
}

const active = {
  environment: 'test',
  tables,
  events,
  projections: [paid(1)],
  effects: [effects({ name: 'email', events, on: { Paid() {} } })],
};
const ofNode = { commands: { pay }, subscriptions: ['broker'] };
const perCustomer = groupBy({ name: 'sums', of: { orders: tables.orders }, by: 'customer', measures: { n: count() } });

async function planned(change: object) {
  const { deploy, log } = deployingCluster();
  const node = await deploy({ ...active, ...ofNode });
  for (const id of [1, 2]) await node.run('pay', id);
  await node.consensus.compact(node.status().appliedIndex);
  const plan = await planRelease({ ...active, ...change, log });
  return { plan, activate: () => deploy({ ...active, ...ofNode, ...change }) };
}

it.each<[string, object, readonly string[]]>([
  ['no change', {}, []],
  ['a projection with skipBackfill', { projections: [paid(2)], skipBackfill: ['paid'] }, []],
  ['an online rebuild', { projections: [paid(2)], rebuild: 'online' }, ['builds the projection paid']],
  ['a projection of rows', { projections: [paid(1), perCustomer] }, ['builds the projection sums']],
  ['a named drop', { tables: tablesWith(Order.pick({ id: true })), drop: ['orders.customer'] }, []],
])('a plan accepts %s, as the cluster does', async (_, change, builds) => {
  const { plan, activate } = await planned(change);
  const descriptions = plan.changes.map(({ description }) => description);
  expect([plan.problems, descriptions.filter((one) => one.startsWith('builds'))]).toEqual([[], builds]);
  expect((await activate()).status().release).toBe(2);
});

it.each<[string, object, string]>([
  ['a changed projection', { projections: [paid(2)] }, 'skipBackfill'],
  ['kept rows that do not fit', { projections: [paid(2, String, z.string())], skipBackfill: ['paid'] }, 'cannot keep'],
  ['an unnamed drop', { tables: tablesWith(Order.pick({ id: true })) }, 'drop: ["orders.customer"]'],
  [
    'another key of an empty table',
    { tables: { ...tables, unused: table(Order, { primaryKey: 'customer' }) } },
    'primary key',
  ],
  [
    'a violated index',
    { tables: tablesWith(Order, { indexes: { one: { on: ['customer'], unique: true } } }) },
    'unique',
  ],
])('a plan refuses %s, as the cluster does', async (_, change, text) => {
  const { plan, activate } = await planned(change);
  expect(plan.problems.join()).toContain(text);
  expect(await activate().catch(messageOf)).toContain(text);
});

it('a plan finds what an online rebuild would fail on', async () => {
  const { plan } = await planned({ projections: [paid(2, () => expect.unreachable('a bug'))], rebuild: 'online' });
  expect(plan).toMatchObject({ problems: [expect.stringContaining('a bug')], goingBack: 'unsafe' });
});

it('a plan warns of a removed projection', async () => {
  const { plan } = await planned({ projections: [] });
  expect(plan).toMatchObject({ problems: [], warnings: [expect.stringContaining('removes the table paid')] });
});
