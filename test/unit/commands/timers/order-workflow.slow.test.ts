// One program on each deployment: an order reserves an item, and is paid in time or cancelled.
import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn, Rejection, sessionTables } from '../../../../src/entries/commands.js';
import {
  createStore,
  decideOn,
  decider,
  listTimers,
  openStore,
  schedule,
  table,
  unschedule,
} from '../../../../src/entries/index.js';
import { testCluster } from '../../../support/state-machines/nodes.js';
import { releaseFolder } from '../../../support/stores/releases.js';

const STOCK = 20;
const Order = z.object({ id: z.string() });
const tables = {
  orders: table(Order.extend({ status: z.enum(['reserved', 'paid', 'cancelled']) }), { primaryKey: 'id' }),
  ...sessionTables(),
};
const events = { Reserved: Order, Released: Order };

type Move = { readonly type: keyof typeof events; readonly data: { readonly id: string } };

const stock = decider({
  initialState: () => STOCK,
  evolve: (left: number, { type }: Move) => (type === 'Reserved' ? left - 1 : left + 1),
  decide({ type, id }: Move['data'] & Pick<Move, 'type'>, left: number): Move {
    if (type === 'Reserved' && left === 0) throw new Rejection('SoldOut', 'no item is left');
    return { type, data: { id } };
  },
});

const command = commandOn(tables, events);

const reserve = command(Order.extend({ payWithinMs: z.number() }), (tx, { id, payWithinMs }) => {
  tx.orders.insert({ id, status: 'reserved' });
  schedule(tx, cancel, { id }, { at: tx.at + payWithinMs, key: `pay-${id}` });
  return decideOn(tx, 'stock', stock, { type: 'Reserved', id }).state;
});

const pay = command(Order, (tx, { id }) => {
  if (tx.orders.getOrThrow(id).status !== 'reserved') throw new Rejection('NotPayable', 'paid or cancelled');
  tx.orders.update(id, { status: 'paid' });
  unschedule(tx, `pay-${id}`);
});

const cancel = command(Order, (tx, { id }) => {
  tx.orders.update(id, { status: 'cancelled' });
  decideOn(tx, 'stock', stock, { type: 'Released', id });
});

const definitions = { tables, events, streamsAsState: ['stock'], commands: { reserve, pay, cancel } };

type App = ReturnType<typeof inMemory>;

const inMemory = () => createStore(definitions);

async function open(where: string): Promise<readonly unknown[]> {
  if (where === 'a cluster') {
    const cluster = testCluster();
    const nodes = [];
    for (const id of ['a', 'b', 'c']) nodes.push(await cluster.open(id, definitions));
    for (const node of nodes) await node.waitForRelease();
    return nodes;
  }
  const store = where === 'memory' ? inMemory() : await openStore({ ...definitions, log: releaseFolder().log });
  onTestFinished(() => store.close());
  return [store];
}

it.each(['memory', 'a folder', 'a cluster'])('cancels the orders that are not paid in time, in %s', async (where) => {
  const members = (await open(where)) as readonly App[];
  const app = members[0]!;
  const reader = members.at(-1)!;
  const count = (status: string) =>
    reader.read((db) => [...db.orders.scan()].filter((row) => row.status === status).length);
  for (let n = 0; n < STOCK; n++) {
    const id = `order-${n}`;
    await app.run('reserve', { id, payWithinMs: n % 2 === 0 ? 600_000 : 100 }, { id: `reserve-${id}` });
    if (n % 2 === 0) await app.run('pay', { id }, { id: `pay-${id}` });
  }
  await expect.poll(() => count('cancelled'), { timeout: 10_000 }).toBe(STOCK / 2);
  await expect.poll(() => reader.read((db) => listTimers(db))).toEqual([]);
  await expect(app.run('pay', { id: 'order-1' })).rejects.toMatchObject({ code: 'NotPayable' });
  const last = () => app.run('reserve', { id: 'last', payWithinMs: 600_000 }, { id: 'reserve-last' });
  expect([await last(), await last()]).toMatchObject([
    { value: STOCK / 2 - 1 },
    { value: STOCK / 2 - 1, repeated: true },
  ]);
});
