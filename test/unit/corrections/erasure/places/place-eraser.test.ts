import { inspect } from 'node:util';

import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { createStore, event, schedule, table, type MemoirError } from '../../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const User = z.object({ id: z.string(), name: z.string(), email: z.email(), salary: z.int() });
const users = table(User, { primaryKey: 'id', indexes: { byEmail: { on: ['email'], unique: true } } });
const orders = table(z.object({ id: z.int(), user: z.string().nullable(), sendTo: z.email(), note: z.string() }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'setNull' } },
});
const homes = table(z.object({ id: z.int(), user: z.string(), street: z.string() }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
const Task = z.object({ id: z.string(), title: z.string() });
const own = { users, orders, homes, tasks: table(Task, { primaryKey: 'id' }) };
const events = {
  Mailed: event(z.object({ user: z.string(), subject: z.string(), pay: z.int().optional() }), {
    personal: { table: 'users', key: 'user', fields: {} },
  }),
};
const command = commandOn(own).forUser();
const commands = {
  hire: command(User, (tx, user) => void tx.users.insert(user), { allow: true }),
  add: command(Task, (tx, task) => tx.tasks.insert(task), { allow: true }),
};

const FIRST = { table: 'users', key: 'u1' } as const;
const EMAIL = 'first@example.org';
const SALARY = 87_654;
const NOBODY = { place: 'orders.sendTo', value: 'nobody@example.org' };

function open(name = 'April') {
  const store = createStore({ tables: { ...own, ...sessionTables() }, events });
  const handler = serve(store, { commands, record: true, authenticate: () => undefined });
  onTestFinished(() => [handler.close(), store.close()][1]);
  store.transact((tx) => tx.users.insert({ id: 'u1', name, email: EMAIL, salary: SALARY }));
  store.transact((tx) => tx.users.insert({ id: 'u2', name: 'Grace', email: 'grace@example.org', salary: 1 }));
  const log = () => Array.from({ length: store.head }, (_, i) => store.batch(i + 1));
  return { store, handler, log };
}

describe('an erasure that would leave values', () => {
  it('is refused each time, like its dry run, and names places but no values', async () => {
    const { store, log } = open('Ada Lovelace');
    for (const id of [1, 2]) store.transact((tx) => tx.orders.insert({ id, user: 'u1', sendTo: EMAIL, note: '' }));
    store.transact((tx) => tx.emit('Mailed', { user: 'u2', subject: 'Meet Ada Lovelace' }));
    const before = log();
    for (const dryRun of [true, false, false]) {
      const error = (await store.erase(FIRST, { dryRun }).catch((one: unknown) => one)) as MemoirError;
      expect(error.places).toEqual([
        { place: 'event:Mailed.subject', count: 1, offsets: [5], options: ['keep'] },
        { place: 'orders.sendTo', count: 2, offsets: [3, 4], options: ['eraseIn'] },
      ]);
      expect(error.message).toContain("{ eraseIn: ['orders.sendTo'], keep: ['event:Mailed.subject'] }");
      expect(inspect(error, { showHidden: true, depth: null })).not.toMatch(/\bu1\b|Lovelace|first@/);
    }
    expect(log()).toEqual(before);
  });

  it('finds a value that is written while it runs', async () => {
    const { store } = open();
    const erasing = refusedPlaces(store.erase(FIRST));
    await Promise.resolve();
    store.transact((tx) => tx.tasks.insert({ id: 't1', title: `Write to ${EMAIL}` }));
    expect(await erasing).toEqual({ 'tasks.title': 'keep' });
  });

  it('finds numbers in data about the row, and not in those about others', async () => {
    const { store } = open();
    store.transact((tx) => tx.emit('Mailed', { user: 'u2', subject: '', pay: SALARY }));
    const erase = () => refusedPlaces(store.erase(FIRST, { fields: { salary: 0 }, dryRun: true }));
    expect(await erase()).toEqual({});
    store.transact((tx) => tx.emit('Mailed', { user: 'u1', subject: '', pay: SALARY }));
    expect(await erase()).toEqual({ 'event:Mailed.pay': 'eraseIn' });
  });

  it('finds rows that have referred to it, undeclared `meta`, and the texts of cascaded rows', async () => {
    const { store } = open();
    store.transact((tx) => tx.orders.insert({ id: 1, user: 'u1', sendTo: 'other@example.org', note: '' }));
    store.transact((tx) => tx.homes.insert({ id: 1, user: 'u1', street: '4 Sample Lane' }));
    store.transact((tx) => tx.tasks.insert({ id: 't1', title: 'Go to 4 sample lane' }), {
      meta: { actor: 'u1', ip: '192.0.2.1' },
    });
    const expected = { orders: 'keep', 'all:meta': 'eraseIn,keep', 'tasks.title': 'keep' };
    expect(await refusedPlaces(store.erase(FIRST))).toEqual(expected);
    const { kept } = await store.erase(FIRST, { keep: ['orders', 'tasks', 'all:meta'] });
    expect(kept.map(({ place }) => place)).toEqual(['all:meta', 'orders', 'tasks.title']);
  });

  it('finds rows and ids that are older than the oldest batch', async () => {
    const { store } = open();
    store.transact((tx) => tx.tasks.insert({ id: 't1', title: EMAIL }), { id: `mail-${EMAIL}` });
    store.transact((tx) => tx.tasks.insert({ id: 't2', title: '' }));
    store.compact(4);
    expect(await refusedPlaces(store.erase(FIRST))).toEqual({ 'all:ids': 'eraseIn', 'tasks.title': 'eraseIn' });
    await store.erase(FIRST, { eraseIn: ['all:ids', { place: 'tasks.title', by: 'title' }] });
    expect(new TextDecoder().decode(await store.snapshot().toBytes())).not.toContain(EMAIL);
  });

  it.each([
    { keep: ['order'] },
    { keep: ['orders.sendto'] },
    { keep: 'orders' },
    { eraseIn: ['event:Mailed.title'] },
    { eraseIn: ['orders'] },
    { eraseIn: ['orders.id'] },
    { eraseIn: ['tasks.title'], keep: ['tasks.title'] },
    { eraseIn: [{ place: 'tasks.title', by: 'user' }] },
    { eraseIn: [{ place: 'all:meta', by: 1 }] },
    { eraseIn: [{ place: 'all:meta', value: '' }] },
  ])('refuses the places %j', async (options) => {
    await expect(open().store.erase(FIRST, options as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
  });
});

describe('the places in `eraseIn`', () => {
  const FREE = ['orders.note', 'event:Mailed.subject', 'command:add', 'all:meta', 'all:streams', 'all:results'];
  const PLACES = { eraseIn: [...FREE, NOBODY, 'all:ids'], keep: [...FREE, 'tasks.title', 'all:ids'] };

  it.each(['April', 'Mark', 'Will'])("lose the data of %s, and nothing of other people's", async (name) => {
    const { store, handler, log } = open(name);
    const write = async (user: string, id: number, sendTo: string, note: string) => {
      store.transact(
        (tx) => {
          tx.orders.insert({ id, user, sendTo, note });
          tx.emit('Mailed', { user, subject: note }, { stream: user === 'u1' ? 'user-u1' : `topic-${name}` });
          schedule(tx, 'Mailed', { user, subject: note }, { key: `${name}-${user}`, at: Date.now() + 1e9 });
        },
        { meta: { actor: user, note } },
      );
      await handler.run('add', { id: `t${id}`, title: user === 'u1' ? 'Private' : note }, { user: { id: user } });
    };
    await write('u2', 2, 'grace@example.org', `${name} the invoice as paid`);
    const ofGrace = log().slice(1);
    await write('u1', 1, EMAIL, `I am ${name}`);
    await store.erase(FIRST, PLACES);
    expect(log().slice(1, 4)).toEqual(ofGrace);
    expect(JSON.stringify(log().slice(4))).not.toMatch(new RegExp(`${name}|\\bu1\\b|${EMAIL}`));
    expect(store.now().orders.get(1)).toEqual({ id: 1, user: null, sendTo: NOBODY.value, note: 'erased' });
  });

  it('leave the values that a row has had for its next owner', async () => {
    const { store } = open();
    store.transact((tx) => tx.orders.insert({ id: 1, user: 'u1', sendTo: EMAIL, note: '' }));
    store.transact((tx) => tx.orders.update(1, { user: 'u2', sendTo: 'grace@example.org' }));
    await store.erase(FIRST, { eraseIn: [NOBODY] });
    expect([3, 4, 5].map((offset) => store.asOf(offset).orders.get(1)?.sendTo)).toEqual([
      NOBODY.value,
      'grace@example.org',
      'grace@example.org',
    ]);
  });

  it('lose the whole input of a command that declares nothing', async () => {
    const { store, handler, log } = open();
    await handler.run(
      'hire',
      { id: 'u3', name: 'Cy', email: 'cy@example.org', salary: 12_345 },
      { user: { id: 'u2' } },
    );
    const third = { table: 'users', key: 'u3' } as const;
    expect(await refusedPlaces(store.erase(third))).toEqual({ 'command:hire': 'eraseIn' });
    await store.erase(third, { eraseIn: [{ place: 'command:hire', by: 'id' }] });
    expect(JSON.stringify(log())).not.toContain('12345');
  });

  it('lose ids, which still prevent a repeat, also after a restore', async () => {
    const { store, handler, log } = open();
    const pay = (to: typeof store) =>
      to.transact((tx) => void tx.users.update('u2', (user) => ({ ...user, salary: user.salary + 100 })), {
        id: 'bonus-april-u2',
      });
    const add = () => handler.run('add', { id: 't1', title: 'Pay' }, { user: { id: 'u2' }, id: 'task-april-u2' });
    pay(store);
    await add();
    expect(await refusedPlaces(store.erase(FIRST))).toEqual({ 'all:ids': 'eraseIn' });
    const { offset } = await store.erase(FIRST, { eraseIn: ['all:ids'] });
    expect(JSON.stringify(log())).not.toMatch(/april/i);
    await add();
    expect(store.head).toBe(offset);
    const restored = open().store;
    await restored.restore(await store.snapshot().toBytes());
    for (const one of [store, restored]) {
      pay(one);
      expect([one.head, one.now().users.get('u2')?.salary]).toEqual([offset, 101]);
    }
  });
});
