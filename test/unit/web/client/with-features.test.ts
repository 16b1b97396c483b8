import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect, type Client } from '../../../../src/entries/client.js';
import { groupBy, sum } from '../../../../src/entries/folds.js';
import { commandOn } from '../../../../src/entries/commands.js';
import {
  createStore,
  event,
  getTimer,
  listTimers,
  schedule,
  table,
  unschedule,
  type Tables,
  type View,
} from '../../../../src/entries/index.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { watch } from '../../../support/servers/synced-desk.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

/** A client that may see all rows of its tables. */
function clientOf<S extends Tables, C extends Record<string, object>>(store: object, tables: S, commands: C) {
  const user = { id: 'ada' };
  const access = Object.fromEntries(Object.keys(tables).map((name) => [name, { read: true }]));
  const handler = serve(store as never, { commands, access, authenticate: () => ({ user }) } as never);
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://shop.test', tables, commands, user, fetch });
  onTestFinished(() => client.close().then(() => handler.close()));
  return client;
}

async function loaded<S extends Tables, C, A>(client: Client<S, C>, query: Query<A, View<S>>) {
  const seen = watch(client.live(query));
  await expect.poll(() => seen.error ?? seen.last().isLoading).toBe(false);
  return seen;
}

const orders = table(t.strict({ id: t.string, customer: t.string, cents: t.number }), { primaryKey: 'id' });
const add = commandOn({ orders }).forUser()(t.string, (tx, id) => tx.orders.insert({ id, customer: 'c', cents: 1 }), {
  allow: true,
});

it('carries compound keys of Dates and bigints, defaults, and values that JSON lacks', async () => {
  const Row = z.object({ day: z.date(), n: z.bigint(), data: z.unknown(), kind: z.string().default('plain') });
  const tables = { rows: table(Row, { primaryKey: ['day', 'n'] }) };
  const command = commandOn(tables).forUser();
  const client = clientOf(createStore({ tables: { ...tables, ...sessionTables() } }), tables, {
    put: command(Row, (tx, row) => tx.rows.put(row), { allow: true }),
    remove: command(Row, (tx, { day, n }) => tx.rows.delete([day, n]), { allow: true }),
  });
  const seen = await loaded(client, queryOn(tables)('rows'));
  const data = [NaN, -0, new Uint8Array([1, 255]), { $date: 1 }, JSON.parse('{"__proto__":{"a":1}}')];
  const given = { day: new Date(5), n: 2n ** 62n, data };
  const row = { ...given, kind: 'plain' };
  expect(await client.run('put', given)).toEqual(row);
  await client.run('remove', given);
  expect(seen.all.map(({ value }) => value)).toEqual([[], [], [row], []]);
});

it('runs a command without an input if its schema has a default', async () => {
  const echo = commandOn({ orders }).forUser()(z.string().default('none'), (_, text) => text, { allow: true });
  const client = clientOf(createStore({ tables: { orders, ...sessionTables() } }), { orders }, { echo });
  expect(await client.run('echo', undefined)).toBe('none');
});

it('leaves the timers of a command to the server', async () => {
  const events = { Overdue: t.strict({ id: t.string }) };
  const command = commandOn({ orders }, events).forUser();
  const store = createStore({ tables: { orders, ...sessionTables() }, events });
  const client = clientOf(
    store,
    { orders },
    {
      place: command(
        t.string,
        (tx, id) => {
          unschedule(tx, 'earlier');
          schedule(tx, 'Overdue', { id }, { at: tx.at + 60_000, key: id });
          tx.orders.insert({ id, customer: 'c', cents: 1 });
        },
        { allow: true },
      ),
      dropUnlessWaiting: command(t.string, (tx, id) => getTimer(tx, id) === undefined && tx.orders.delete(id), {
        allow: true,
      }),
    },
  );
  const seen = await loaded(client, queryOn({ orders })('orders'));
  const answers = [client.run('place', 'o1'), client.run('dropUnlessWaiting', 'o1')];
  expect([seen.last().value.length, store.head]).toEqual([1, 0]);
  expect((await Promise.all(answers))[1]).toBe(false);
  expect(listTimers(store.now())).toMatchObject([{ key: 'o1' }]);
});

it('syncs the table of a projection, also after an index was added', async () => {
  const spending = groupBy({ name: 'spending', of: { orders }, by: 'customer', measures: { cents: sum('cents') } });
  const store = createStore({ tables: { orders, ...sessionTables() }, projections: [spending] });
  const tables = { orders, ...spending.tables };
  const client = clientOf(store, tables, { add });
  const seen = await loaded(client, queryOn(tables)('spending'));
  await store.addIndex('orders', 'byCustomer', ['customer']);
  await client.run('add', 'o1');
  expect(seen.last().value).toEqual([{ customer: 'c', cents: 1 }]);
});

it('follows commands with events, cascades, undo, erasure and expiry', async () => {
  const carts = table(t.strict({ id: t.number, until: t.number, by: t.string }), {
    primaryKey: 'id',
    expires: 'until',
  });
  const items = table(t.strict({ id: t.number }), {
    primaryKey: 'id',
    references: { cart: { fields: ['id'], to: () => carts, onDelete: 'cascade' } },
  });
  const [tables, events] = [{ carts, items }, { Opened: event(t.strict({ id: t.number }), { personal: [] }) }];
  let now = Date.now();
  const store = createStore({ tables: { ...tables, ...sessionTables() }, events, clock: () => now });
  const command = commandOn(tables, events).forUser();
  const client = clientOf(store, tables, {
    open: command(
      t.number,
      (tx, id) => {
        tx.carts.insert({ id, until: tx.at + 1000, by: 'ada' });
        tx.items.insert({ id });
        tx.emit('Opened', { id });
      },
      { allow: true },
    ),
    remove: command(t.number, (tx, id) => tx.carts.delete(id), { allow: true }),
  });
  const seen = await loaded(client, queryOn(tables)('items', { with: { cart: true } }));
  const names = () => seen.last().value.map(({ cart }) => cart.by);
  const opening = [client.run('open', 1), client.run('open', 2)];
  expect(names()).toEqual(['ada', 'ada']);
  await Promise.all([...opening, client.run('remove', 1)]);
  expect(names()).toEqual(['ada']);
  store.undo(store.head);
  await expect.poll(names).toEqual(['ada', 'ada']);
  await eraseAsAdvised(store, { table: 'carts', key: 2 }, { fields: { by: 'gone' } });
  await expect.poll(names).toEqual(['ada', 'gone']);
  now += 5000;
  await client.run('open', 3);
  await expect.poll(names).toEqual(['ada']);
});
