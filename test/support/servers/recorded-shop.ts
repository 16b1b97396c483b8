// A program whose commands use all that a replay must repeat. It is also a module for `--definitions`.

import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createStore, schedule, table } from '../../../src/entries/index.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { poster } from './served-bank.js';

export const Account = t.strict({ id: t.string, owner: t.string, balance: t.number });
export const Amount = t.strict({ id: t.string, amount: t.number });

export const tables = {
  accounts: table(Account, { primaryKey: 'id' }),
  orders: table(t.strict({ id: t.number, item: t.string, code: t.string, paid: t.boolean }), {
    primaryKey: 'id',
    indexes: { byItem: { on: ['item'], unique: true } },
  }),
  holds: table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' }),
  ...sessionTables(),
};
export const events = { Added: Amount, Reminded: t.strict({ text: t.string }) };
export const command = commandOn(tables, events).forUser<{ id: string; role: string; team: string }>();

export const commands = {
  open: command(t.string, (tx, id, { user }) => tx.accounts.insert({ id, owner: user.id, balance: 0 }), {
    allow: true,
  }),
  rename: command(t.string, (tx, id, { user }) => void tx.accounts.update(id, { owner: user.role }), {
    allow: true,
    canUndo: () => true,
  }),
  add: command(
    Amount,
    (tx, { id, amount }) => {
      const { balance } = tx.accounts.update(id, (row) => ({ ...row, balance: row.balance + amount }));
      if (balance < 0) throw new Rejection('Overdrawn', 'not enough money', { luck: tx.random() });
      tx.emit('Added', { id, amount }, { stream: id });
    },
    { allow: true },
  ),
  statement: command(t.string, (tx, id) => [...tx.stream(id).read()].map((one) => [one.at, one.id ?? '', one.data]), {
    allow: true,
  }),
  order: command(
    t.string,
    (tx, item, { newId, at }) => {
      if (item === 'banned') throw new Rejection('Banned', 'not for sale');
      return tx.orders.insert({ id: tx.nextId('orders'), item, code: `${tx.random()} ${newId()} ${at}`, paid: false })
        .id;
    },
    { allow: true },
  ),
  pay: command(t.number, (tx, id) => void tx.orders.update(id, { paid: true }), { allow: true }),
  hold: command(t.string, (tx, id) => void tx.holds.insert({ id, until: tx.at + 100 }), { allow: true }),
  remind: command(t.string, (tx, text) => schedule(tx, 'Reminded', { text }, { at: tx.at + 100 }), { allow: true }),
  subscribe: command(t.string, (tx, text) => schedule(tx, 'Reminded', { text }, { at: tx.at + 50, repeat: 100 }), {
    allow: true,
  }),
  signUp: command(t.string, (tx, secret) => void tx.accounts.put({ id: 'new', owner: '', balance: secret.length }), {
    allow: true,
    omit: true,
  }),
};

/** Serves a store with recording, and returns a function that sends one command. */
export function sender(store: object, options: object = {}) {
  const authenticate = () => ({ user: { id: 'ada', role: 'clerk', team: 'red' } });
  const all = { commands, authenticate, record: { user: ['role'] }, ...options };
  const post = poster(serve(store as never, all as never));
  let sequence = 0;
  return async (name: string, input: unknown = null) => {
    const answer = await post({ client: 'c', confirmed: sequence, commands: [{ sequence: ++sequence, name, input }] });
    if (answer.status !== 200) throw new Error(JSON.stringify(answer.body));
  };
}

/** A store in memory, whose time passes only by `wait`. */
export function recordedShop(storeOptions: object = {}, serveOptions: object = {}) {
  let now = 1000;
  const options = { tables, events, clock: () => now, timers: 'manual', expiry: 'transactions' } as const;
  const store = createStore({ ...options, ...storeOptions });
  const wait = async (ms: number) => {
    now += ms;
    await store.fireTimers();
  };
  return { store, wait, send: sender(store, serveOptions) };
}
