import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';

const Task = z.object({ id: z.int(), owner: z.string().optional() });
const tables = { tasks: table(Task, { primaryKey: 'id' }), secrets: table(Task, { primaryKey: 'id' }) };
const command = commandOn(tables);
const commands = {
  add: command(Task, (tx, task) => void tx.tasks.insert(task), { allow: true }),
  create: command(Task.omit({ id: true }), (tx, task) => void tx.tasks.insert({ id: tx.nextId('t') + 1, ...task }), {
    allow: true,
  }),
  change: command(Task, (tx, task) => void tx.tasks.update(task.id, (row) => ({ ...row, ...task })), { allow: true }),
  assign: command(Task, (tx, { id, owner }) => void tx.tasks.update(id, (row) => ({ ...row, owner })), { allow: true }),
  edit: command(Task, (tx, { id, ...patch }) => void tx.tasks.update(id, patch), { allow: true }),
  merge: command(Task, (tx, task) => void tx.tasks.put({ ...tx.tasks.get(task.id), ...task }), { allow: true }),
  editAll: command(
    z.object({ tasks: z.array(Task) }),
    (tx, { tasks }) => {
      for (const { id, ...patch } of tasks) tx.tasks.update(id, patch);
    },
    { allow: true },
  ),
  clear: command(
    Task.extend({ owner: z.null().transform(() => undefined) }),
    (tx, { id, ...patch }) => void tx.tasks.update(id, patch),
    { allow: true },
  ),
  guarded: command(Task, (tx, task) => void tx.tasks.insert(task), { allow: (tx) => tx.secrets.size === 0 }),
  reset: command(Task.extend({ owner: z.string().default('nobody') }), (tx, task) => void tx.tasks.put(task), {
    allow: true,
  }),
};

async function setUp(isSynced = true, hide: readonly 'owner'[] = []) {
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  store.transact((tx) => tx.tasks.insert({ id: 1, owner: 'bob' }));
  const user = { id: 'ada' };
  const access = { tasks: { read: true, hide } } as const;
  const handler = serve(store, { commands, authenticate: () => ({ user }), access, onError: () => undefined });
  const { onError, warnings } = collectWarnings();
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://tasks.test', tables, commands, user, fetch, onError });
  onTestFinished(() => client.close().then(() => handler.close()));
  const all = queryOn(tables)('tasks');
  if (isSynced) await new Promise((resolve) => client.live(all).subscribe((one) => one.isLoading || resolve(one)));
  return { client, warnings, shown: () => client.peek(all).value, stored: () => [...store.now().tasks.scan()] };
}

it.each([
  ['edit', { id: 1, owner: undefined }, 'without owner:'],
  ['clear', { id: 1, owner: null }, 'without owner:'],
  ['merge', { id: 1, owner: undefined }, 'without owner:'],
  ['editAll', { tasks: [{ id: 1, owner: undefined }] }, 'without tasks.0.owner:'],
] as const)('keeps the field that %s would remove, and warns once', async (name, input, text) => {
  const { client, warnings, shown, stored } = await setUp();
  const running = [1, 2].map(() => client.run(name, input as never));
  expect(shown()).toEqual([{ id: 1, owner: 'bob' }]);
  await Promise.all(running);
  expect(stored()).toEqual([{ id: 1, owner: 'bob' }]);
  expect(await warnings()).toMatchObject([{ reason: 'UndefinedDropped', message: expect.stringContaining(text) }]);
});

it('warns if only the server can run the handler', async () => {
  const { client, warnings } = await setUp(false);
  await client.run('edit', { id: 1 });
  expect(await warnings()).toEqual([]);
  await client.run('edit', { id: 1, owner: undefined });
  expect(await warnings()).toMatchObject([{ reason: 'UndefinedDropped', path: 'commands.edit' }]);
});

it.each([
  ['add', 2, [{ id: 1, owner: 'bob' }, { id: 2 }]],
  ['assign', 1, [{ id: 1 }]],
  ['reset', 1, [{ id: 1, owner: 'nobody' }]],
] as const)('does not warn of %s, which has the same result if the property is omitted', async (name, id, rows) => {
  const { client, warnings, shown, stored } = await setUp();
  const running = client.run(name, { id, owner: undefined });
  expect(shown()).toEqual(rows);
  await running;
  expect([stored(), await warnings()]).toEqual([rows, []]);
});

it.each(['edit', 'change'] as const)('warns of %s for a field that the user may not read', async (name) => {
  const { client, warnings } = await setUp(true, ['owner']);
  await client.run(name, { id: 1, owner: undefined });
  expect(await warnings()).toMatchObject([{ reason: 'UndefinedDropped' }]);
});

it('does not warn of an insert whose id comes from the server', async () => {
  const { client, warnings, stored } = await setUp();
  await client.run('create', { owner: undefined });
  expect([stored().at(-1), await warnings()]).toEqual([{ id: 2 }, []]);
});

it('does not warn of an insert whose `allow` reads a table that only the server has', async () => {
  const { client, warnings, stored } = await setUp();
  await client.run('guarded', { id: 2, owner: undefined });
  expect([stored().at(-1), await warnings()]).toEqual([{ id: 2 }, []]);
});
