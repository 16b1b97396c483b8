import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn, sessionTables } from '../../../../../src/entries/commands.js';
import {
  createStore,
  event,
  getTimer,
  listTimers,
  openReplica,
  schedule,
  table,
  unschedule,
  type MemoirError,
} from '../../../../../src/entries/index.js';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const Key = z.union([z.string(), z.int()]);
const User = z.object({ id: Key, name: z.string(), email: z.string(), badge: z.int().optional() });
const users = table(User, {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true }, byBadge: { on: ['badge'], unique: true } },
});
const Order = z.object({ id: z.string(), user: Key, sendTo: z.string(), month: Key.optional() });
const orders = table(Order.extend({ user: Key.nullable() }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'setNull' } },
});
const Note = z.object({ id: z.string(), user: Key, text: z.string() });
const notes = table(Note, {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
const parcels = table(z.object({ id: z.string(), for: z.array(Key), sendTo: z.string() }), { primaryKey: 'id' });
const tables = { users, orders, notes, parcels, ...sessionTables() };
const events = { Ordered: event(Order, { personal: [] }) };
const command = commandOn(tables, events);
const commands = {
  order: command(Order, (tx, order) => {
    tx.orders.insert(order);
    tx.emit('Ordered', order, { stream: `user-${order.user}` });
  }),
  note: command(Note, (tx, note) => tx.notes.insert(note).text),
  ship: command(z.object({ user: Key, sendTo: z.string(), floor: z.int().optional() }), () => undefined),
};

const APRIL = { name: 'April', email: 'will@example.org', badge: 55 };
const LATER = { at: Date.now() + 1e9 };

function open(key: string | number = 'u1', record = true) {
  const store = createStore({ tables, events, commands, record });
  store.transact((tx) => tx.users.insert({ id: key, ...APRIL }));
  store.transact((tx) => tx.users.insert({ id: 'bill', name: 'Bill', email: 'bx@example.org', badge: 56 }));
  const log = () => JSON.stringify(Array.from({ length: store.head }, (_, i) => store.batch(i + 1)));
  return { store, log, row: { table: 'users', key } as const };
}

const byUser = (...places: readonly string[]) => places.map((place) => ({ place, by: 'user' }));

describe.each(['u1', 'april', 7, 48_213, '48213'])('the person with the key %j', (key) => {
  const BILLS = { id: 'o2', user: 'bill', sendTo: 'Rent Row', month: key };

  it('loses data by the field in `by`, and others who have the key in another field lose nothing', async () => {
    const { store, log, row } = open(key);
    const replica = openReplica({ tables, events });
    void replica.follow(store);
    await store.run('order', BILLS);
    await store.run('order', { id: 'o1', user: key, sendTo: '4 Secret Road' });
    await replica.store.waitFor(4);
    const bills = store.batch(3);
    const eraseIn = ['orders.sendTo', ...byUser('command:order', 'event:Ordered.sendTo', 'all:streams')];
    await store.erase(row, { eraseIn, keep: ['orders', 'command:order', 'event:Ordered'] });
    expect(log()).not.toMatch(new RegExp(`Secret|user-${key}`));
    expect(store.batch(3)).toEqual(bills);
    await replica.store.waitFor(5);
    expect(replica.store.batch(4)).toEqual(store.batch(4));
    replica.close();
  });

  it('is erased by the advised `by`, which `keep` does not replace', async () => {
    const { store, log, row } = open(key);
    await store.run('order', BILLS);
    await store.run('order', { id: 'o1', user: key, sendTo: 'April, 4 Secret Road' });
    const both = { eraseIn: ['command:order'], keep: ['command:order'] };
    const error = (await store.erase(row, both).catch((one: unknown) => one)) as MemoirError;
    expect(error.places).toContainEqual(expect.objectContaining({ place: 'event:Ordered.sendTo', by: ['user'] }));
    expect(error.message).toMatch(/\{ place: 'command:order', by: (?:'user'|\['month', 'user'\]) \}/);
    await eraseAsAdvised(store, row, both);
    expect(log()).not.toContain('Secret');
  });
});

describe("other people's data", () => {
  it('stay if they only contain an identifier, and go if a list has one of any type', async () => {
    const { store, row } = open();
    const owners = ['mark.will@example.org', 'will@example.org.uk', 56, 'will@example.org', 55];
    for (const [i, one] of owners.entries())
      store.transact((tx) => tx.parcels.insert({ id: `p${i}`, for: ['bill', one], sendTo: 'Home' }));
    await store.erase(row, { eraseIn: [{ place: 'parcels.sendTo', by: 'for' }], keep: ['parcels'] });
    const left = Array.from(store.now().parcels.scan(), ({ sendTo }) => sendTo);
    expect(left).toEqual(['Home', 'Home', 'Home', 'erased', 'erased']);
  });

  it('stay if they were written with the row, and have its name', async () => {
    const { store } = open();
    const order = { id: 'o1', user: 'bill', sendTo: 'Payable in June' };
    const meta = { month: 'June', note: 'For u3' };
    store.transact(
      (tx) => {
        tx.users.insert({ id: 'u3', name: 'June', email: 'j@example.org', badge: 57 });
        tx.emit('Ordered', order);
      },
      { meta },
    );
    const eraseIn = [...byUser('event:Ordered.sendTo'), 'all:meta'];
    await store.erase({ table: 'users', key: 'u3' }, { eraseIn, keep: ['event:Ordered', 'all:meta'] });
    expect(store.batch(3)).toMatchObject({ meta, events: [{ data: order }] });
  });

  it('keep a stream that has the same number after another prefix', async () => {
    const { store, row } = open(7);
    store.transact((tx) => tx.emit('Ordered', { id: 'o7', user: 'bill', sendTo: '' }, { stream: 'order-7' }));
    await expect(store.erase(row, { eraseIn: ['all:streams'] })).rejects.toThrow("by: 'user'");
    await store.erase(row, { eraseIn: byUser('all:streams') });
    expect(store.batch(3).events[0]?.stream).toBe('order-7');
  });
});

it("a timer's input loses whole strings, and what stays is reported", async () => {
  const { store, row } = open();
  const input = { user: 'u1', sendTo: 'April Quux, 4 Secret Road', floor: 3 };
  store.transact((tx) => schedule(tx, commands.ship, input, LATER));
  const eraseIn = byUser('command:ship');
  expect(await refusedPlaces(store.erase(row, { eraseIn }))).toEqual({ 'command:ship': 'keep' });
  await store.erase(row, { eraseIn, keep: ['command:ship'] });
  expect(listTimers(store.now())).toMatchObject([{ input: { user: 'erased', sendTo: 'erased', floor: 3 } }]);
});

it('a result that copies an erased row is in `all:results`, also without a record', async () => {
  const { store, log, row } = open('u1', false);
  await store.run('note', { id: 'n1', user: 'u1', text: 'I have diabetes' }, { id: 'r1' });
  await store.run('note', { id: 'n2', user: 'bill', text: 'I am well' }, { id: 'r2' });
  const bills = store.batch(4);
  expect(await refusedPlaces(store.erase(row))).toEqual({ 'all:results': 'eraseIn,keep' });
  await store.erase(row, { eraseIn: ['all:results'] });
  expect(log()).not.toContain('diabetes');
  expect(store.batch(4)).toEqual(bills);
});

it('a timer whose key was hashed is still found, replaced and cancelled by that key', async () => {
  const { store, log, row } = open();
  const key = `bill-${APRIL.email}`;
  const plan = (sendTo: string) =>
    store.transact((tx) => schedule(tx, commands.ship, { user: 'u1', sendTo }, { ...LATER, key }));
  plan('first');
  await store.erase(row, { fields: { email: 'erased' }, eraseIn: ['all:ids'] });
  expect(getTimer(store.now(), key)?.input).toMatchObject({ sendTo: 'first' });
  plan('second');
  expect(listTimers(store.now())).toMatchObject([{ input: { sendTo: 'second' } }]);
  store.transact((tx) => unschedule(tx, key));
  expect(listTimers(store.now())).toEqual([]);
  expect(log()).not.toContain(APRIL.email);
});
