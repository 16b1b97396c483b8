import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn, sessionTables } from '../../../../../src/entries/commands.js';
import { createStore, event, table, type MemoirError } from '../../../../../src/entries/index.js';
import { serve } from '../../../../../src/entries/server.js';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const Key = z.union([z.string(), z.int()]);
const users = table(z.object({ id: Key, name: z.string(), alias: Key.optional() }), {
  primaryKey: 'id',
  indexes: { byAlias: { on: ['alias'], unique: true, sparse: true } },
});
const Order = z.object({ id: z.string(), customer: Key.nullable(), clerk: Key.nullable(), sendTo: z.string() });
const orders = table(Order, {
  primaryKey: 'id',
  references: {
    customer: { fields: ['customer'], to: () => users, onDelete: 'setNull' },
    clerk: { fields: ['clerk'], to: () => users, onDelete: 'setNull' },
  },
});
const tables = { users, orders, ...sessionTables() };
const Paid = z.object({ user: Key, memo: z.string(), month: z.string().optional(), count: z.int().optional() });
const events = {
  Paid: event(Paid, { personal: [] }),
  Ordered: event(Order, {
    personal: [
      { table: 'users', key: 'customer', fields: {} },
      { table: 'users', key: 'clerk', fields: {} },
    ],
  }),
};
const command = commandOn(tables, events);
const commands = {
  echo: command(Paid, (tx, paid) => (tx.nextId('calls'), paid)),
  memo: command(Paid, (tx, { memo }) => (tx.nextId('calls'), memo)),
};

function open(key: string | number = 'u1', alias: string | number = 'a@example.org') {
  const store = createStore({ tables, events, commands });
  store.transact((tx) => tx.users.insert({ id: key, name: 'April', alias }));
  store.transact((tx) => tx.users.insert({ id: 1002, name: 'Mark' }));
  const pay = (paid: z.infer<typeof Paid>, stream?: string) =>
    store.transact((tx) => tx.emit('Paid', paid, stream === undefined ? {} : { stream }));
  const eventAt = (offset: number) => store.batch(offset).events[0];
  const row = { table: 'users', key } as const;
  const refusal = async () => (await store.erase(row).catch((error: unknown) => error)) as MemoirError;
  return { store, pay, eventAt, refusal, row };
}

const MEMO = { eraseIn: [{ place: 'event:Paid.memo', by: 'user' }], keep: ['event:Paid'] };

describe('data with several links to the table', () => {
  const PLACES = ['orders.sendTo', 'event:Ordered.sendTo'];

  it.each(PLACES)('need `by` for %s', async (place) => {
    const { store, row } = open();
    await expect(store.erase(row, { eraseIn: [place] })).rejects.toThrow('several links');
  });

  it.each(['named', 'advised'])('are erased only by the link that is %s', async (how) => {
    const { store, row, eventAt } = open();
    for (const order of [
      { id: 'o1', customer: 1002, clerk: 'u1', sendTo: 'Other Street' },
      { id: 'o2', customer: 'u1', clerk: 1002, sendTo: 'April, Secret Road' },
    ])
      store.transact((tx) => tx.emit('Ordered', tx.orders.insert(order)));
    const eraseIn = PLACES.map((place) => ({ place, by: 'customer' }));
    await eraseAsAdvised(store, row, how === 'named' ? { eraseIn } : {});
    expect(Array.from(store.now().orders.scan(), ({ sendTo }) => sendTo)).toEqual(['Other Street', 'erased']);
    expect([3, 4].map(eventAt)).toMatchObject([{ data: { sendTo: 'Other Street' } }, { data: { sendTo: 'erased' } }]);
  });
});

describe('a stored result', () => {
  it.each(['u1', 7, 48_213])('with the key %j is reported, and goes by its link', async (key) => {
    const { store, row } = open(key);
    const run = () => store.run('echo', { user: key, memo: 'Secret' }, { id: 'r1' });
    await run();
    expect(await refusedPlaces(store.erase(row))).toEqual({ 'all:results': 'eraseIn' });
    await store.erase(row, { eraseIn: [{ place: 'all:results', by: 'user' }] });
    expect(await run()).toMatchObject({ value: 'erased' });
  });

  it.each([
    ['record', { user: 1002, memo: 'Secret' }, 'clerk'],
    ['user', { user: 'other', memo: 'Secret' }, '1002'],
  ])("is found by its %s after another person's erasure has hashed its id", async (_, input, id) => {
    const { store, row } = open();
    const memo = commandOn(tables).forUser()(Paid, (tx, paid) => (tx.nextId('calls'), paid.memo), { allow: true });
    const handler = serve(store, { commands: { note: memo }, record: true, authenticate: () => undefined });
    onTestFinished(() => handler.close());
    const run = () => handler.run('note', input, { id: 'bonus-april-2', user: { id } });
    await run();
    const eraseIn = ['all:ids', 'all:results', { place: 'command:note', by: 'user' }];
    await store.erase(row, { eraseIn });
    expect(await run()).toBe('Secret');
    await store.erase({ table: 'users', key: 1002 }, { eraseIn, keep: ['all:meta'] });
    expect(await run()).toBe('erased');
  });
});

describe('a key that is a word', () => {
  it('needs the prefix of its streams as `by`', async () => {
    const { store, row, pay, eventAt } = open('april');
    for (const stream of ['payroll-april', 'user-april']) pay({ user: 1002, memo: '' }, stream);
    await eraseAsAdvised(store, row, { eraseIn: ['all:streams'], keep: ['all:streams'] });
    expect([3, 4].map((offset) => eventAt(offset)?.stream)).toEqual(['payroll-april', undefined]);
  });

  it("does not make a result the person's own", async () => {
    const { store, row } = open('april');
    const run = () => store.run('memo', { user: 1002, memo: 'april' }, { id: 'r1' });
    await run();
    await store.erase(row, { eraseIn: ['all:results'], keep: ['all:results'] });
    expect(await run()).toMatchObject({ value: 'april' });
  });

  it('is no leftover in other data when a field that spells it is erased', async () => {
    const { store, row, pay } = open('april');
    store.transact((tx) => tx.orders.insert({ id: 'o1', customer: 'april', clerk: null, sendTo: '' }));
    pay({ user: 'april', memo: '' }, 'user-april');
    expect(await refusedPlaces(store.erase(row, { fields: { name: 'erased' } }))).toEqual({ 'users.id': 'keep' });
  });
});

describe('the advice', () => {
  const MARKS = { user: 1002, memo: '', month: 'April', count: 1 };

  it('only asks about a field that may match by chance', async () => {
    const { pay, refusal } = open(1);
    pay(MARKS);
    const { places, message } = await refusal();
    expect(places).toMatchObject([{ place: 'event:Paid.month', options: ['keep'], possiblyBy: ['count'] }]);
    expect(message).toContain('Does count say');
  });

  it('prefers the link of another field of the event', async () => {
    const { store, row, pay, eventAt, refusal } = open(1);
    pay(MARKS);
    pay({ user: 1, memo: 'For April' });
    expect((await refusal()).places).toMatchObject([{ by: ['user'] }, { by: ['user'] }]);
    await eraseAsAdvised(store, row);
    expect([3, 4].map(eventAt)).toMatchObject([{ data: MARKS }, { data: { memo: 'erased' } }]);
  });

  it('shows no name that may be data', async () => {
    const { store, refusal } = open();
    store.transact((tx) => tx.nextId('calls'), { meta: { 'mark@example.org': 'a@example.org' } });
    const { code, places, message } = await refusal();
    expect(code).toBe('ErasureRefused');
    expect(JSON.stringify([places, message])).not.toContain('mark@');
  });
});

describe('a unique value', () => {
  it.each([
    ['a@example.org', 'A@example.org', 'erased'],
    ['june', 'June', 'Rent'],
    [1002, 1002, 'Rent'],
  ])('%j leaves the memo of %j as %s', async (alias, user, memo) => {
    const { store, row, pay, eventAt } = open('u1', alias);
    pay({ user, memo: 'Rent' });
    await store.erase(row, MEMO);
    expect(eventAt(3)).toMatchObject({ data: { memo } });
  });
});
