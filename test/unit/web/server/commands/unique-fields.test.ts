import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { connect, type UniqueViolationData } from '../../../../../src/entries/client.js';
import { commandOn, type Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { createStore, table } from '../../../../../src/entries/index.js';
import { serve, sessionTables, type ServerHandler } from '../../../../../src/entries/server.js';
import { recordedShop } from '../../../../support/servers/recorded-shop.js';
import { replayed } from '../../../../support/servers/replayed-shop.js';
import { authenticate, poster } from '../../../../support/servers/served-bank.js';
import { servedNode, singleNode } from '../../../../support/servers/served-node.js';

const User = t.strict({ id: t.string, team: t.string, name: t.string, email: t.string, phone: t.string });
const users = table(User, {
  primaryKey: 'id',
  indexes: {
    byName: { on: ['team', 'name'], unique: true },
    byEmail: { on: ['email'], lower: true, unique: true },
    byPhone: { by: ({ phone }) => [phone], unique: true },
  },
});
const tables = { users, ...sessionTables() };
const commands = { join: commandOn({ users })(User, (tx, user) => void tx.users.insert(user), { allow: true }) };
const hide = ({ id }: { id: string }) => (id === 'boss' ? [] : (['email'] as const));
const options = { commands, authenticate, access: { users: { read: true, hide } }, hideInResults: true };

const first = { id: 'u1', team: 'red', name: 'Ada', email: 'ada@example.com', phone: '1' };
const second = { id: 'u2', team: 'red', name: 'Bob', email: 'bob@example.com', phone: '2' };

/** Adds the first user, and returns the data of two answers to a second one with these fields. */
async function dataOf(handler: ServerHandler, fields: object, user = 'ada') {
  onTestFinished(() => handler.close());
  const join = async (id: string, input: object) =>
    (await poster(handler)({ id, name: 'join', input }, { authorization: `Bearer ${user}` })).body;
  await join('a', first);
  const answers = [await join('b', { ...second, ...fields }), await join('b', { ...second, ...fields })];
  expect(answers.map(({ code }) => code)).toEqual(['UniqueViolation', 'UniqueViolation']);
  expect(JSON.stringify(answers)).not.toMatch(/u1|Ada|example\.com/);
  return answers.map(({ data }) => data);
}

it.each([
  ['the primary key', { id: 'u1' }, 'ada', ['id']],
  ['an index', { name: 'Ada' }, 'ada', ['team', 'name']],
  ['a field that is hidden from others', { email: first.email }, 'boss', ['email']],
  ['no hidden field', { email: first.email }, 'ada', undefined],
  ['nothing of a computed key', { phone: '1' }, 'ada', undefined],
])('a unique violation names %s, also when the command is retried', async (_, change, user, fields) => {
  const data = fields && { table: 'users', fields };
  expect(await dataOf(serve(createStore({ tables }), options), change, user)).toEqual([data, data]);
});

it('a unique violation reveals nothing about a table without an access rule', async () => {
  const handler = serve(createStore({ tables }), { commands, authenticate });
  expect(await dataOf(handler, { id: 'u1' })).toEqual([undefined, undefined]);
});

it('names the fields of an index that was added later', async () => {
  const store = createStore({ tables });
  const handler = serve(store, options);
  await store.addIndex('users', 'byTeam', { on: ['team'], unique: true });
  expect((await dataOf(handler, {}))[0]).toEqual({ table: 'users', fields: ['team'] });
});

it('names the fields in the first answer of a state machine, whose stored outcome has only the code', async () => {
  const fsm = createFsm({ tables, commands });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const data = await dataOf(serve(fsm, { ...options, propose }), { id: 'u1' });
  expect(data).toEqual([{ table: 'users', fields: ['id'] }, undefined]);
});

it('names the fields whatever the message says, and stores nothing about the index', async () => {
  const fsm = createFsm({ tables, commands });
  let stored = '';
  const propose = (data: Uint8Array) => {
    const answer = fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    stored += JSON.stringify(fsm.store.lastBatch());
    return { ...answer, message: '' };
  };
  const [data] = await dataOf(serve(fsm, { ...options, propose }), { name: 'Ada' });
  expect(data).toEqual({ table: 'users', fields: ['team', 'name'] });
  expect(stored).toContain('UniqueViolation');
  expect(stored).not.toContain('byName');
});

it('names the fields in the first answer of a node', async () => {
  const { handler } = servedNode(await singleNode({ tables: { users }, commands }), options);
  expect((await dataOf(handler, { id: 'u1' }))[0]).toEqual({ table: 'users', fields: ['id'] });
});

it('causes no difference in a replay of a unique violation', async () => {
  const { store, send } = recordedShop({}, { access: { accounts: { read: true } } });
  await send('open', 'a');
  await send('open', 'a');
  expect((await replayed(store)).report.differences).toEqual([]);
});

it('gives the fields of a unique violation to a client', async () => {
  const store = createStore({ tables });
  store.transact((tx) => tx.users.insert(first));
  const handler = serve(store, { ...options, authenticate: () => ({ user: { id: 'ada' } }) });
  onTestFinished(() => handler.close());
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://app.test', tables: { users }, commands, user: { id: 'ada' }, fetch });
  onTestFinished(() => client.close());
  const data: UniqueViolationData<{ users: typeof users }> = { table: 'users', fields: ['team', 'name'] };
  const expected: Partial<Rejection> = { code: 'UniqueViolation', data };
  await expect(client.run('join', { ...second, name: 'Ada' })).rejects.toMatchObject(expected);
});
