import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm, openNode } from '../../../../../src/entries/fsm.js';
import { createStore, projection, table, withShape } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { replay } from '../../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { localCluster } from '../../../../../src/entries/testing.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { authenticate, postRequest } from '../../../../support/servers/served-bank.js';
import { olderRules } from '../../../../support/stores/older-rules.js';

const COST = 987_654;
const Ticket = z.object({ id: z.string(), title: z.string(), cost: z.number().nullish() });
const tickets = table(Ticket, { primaryKey: 'id' });
const Offer = z.object({ id: z.string(), cost: z.number().default(0), until: z.number().default(8e12) });
const offers = table(Offer, { primaryKey: 'id', expires: 'until' });
const copied = projection({
  name: 'copied',
  sources: { tickets },
  tables: { copies: table(Ticket, { primaryKey: 'id' }) },
  on: { changes: { tickets: (tx, { after }) => void (after && tx.copies.put(after)) } },
});
const command = commandOn({ tickets, offers }).forUser();
const open = { allow: true, canUndo: () => true } as const;
const commands = {
  save: command(Ticket, (tx, row) => void tx.tickets.put(row), open),
  insert: command(Ticket, (tx, row) => void [tx.tickets.delete(row.id), tx.tickets.insert(row)], open),
  refill: command(Ticket, (tx, row) => void [tx.tickets.deleteRange({}), tx.tickets.put(row)], open),
  patch: command(Ticket, (tx, { id, title }) => void tx.tickets.update(id, { title }), open),
  merge: command(Ticket, (tx, row) => void tx.tickets.update(row.id, row), open),
  clear: command(z.string(), (tx, id) => void tx.tickets.update(id, ({ cost: _cost, ...rest }) => rest), open),
  remove: command(z.string(), (tx, id) => tx.tickets.delete(id), open),
  offer: command(z.string(), (tx, id) => void tx.offers.put({ id }), open),
  saveOffer: command(Offer, (tx, row) => void tx.offers.put(row), open),
};
const definitions = { tables: { tickets, offers, ...sessionTables() }, projections: [copied] };
const [ada, boss] = [{ id: 'ada' }, { id: 'boss' }];
const rule = { read: true, hide: (user: { id: string }) => (user.id === 'boss' ? [] : ['cost']) };
const stored = { id: 't1', title: 'Printer', cost: COST };
const edited = { id: 't1', title: 'Printer jams' };
const refusal = { code: 'HiddenFieldRemoved' };

async function setUp(served: object, options: object = {}) {
  const errors: unknown[] = [];
  const access = { tickets: rule, offers: rule, copies: rule };
  const onError = (error: unknown) => errors.push(error);
  const handler = serve(served as never, { commands, access, authenticate, onError, ...options } as never);
  onTestFinished(() => handler.close());
  const run = (name: string, input: unknown, user = ada) => handler.run(name as never, input as never, { user });
  await run('save', stored, boss);
  return { handler, run, errors, rows: () => handler.readAs(boss, queryOn({ tickets })('tickets')) };
}

function machineWith(entries: { index: number; term: number; data: Uint8Array }[]) {
  const fsm = createFsm({ ...definitions, commands });
  const propose = (data: Uint8Array) => {
    entries.push({ index: entries.length + 1, term: 1, data });
    return Promise.resolve(fsm.apply(entries.at(-1)!));
  };
  for (const data of fsm.setupEntries()) void propose(data);
  return { fsm, propose };
}

const deployments = {
  'a store': () => setUp(createStore(definitions)),
  async tenants() {
    const stores = await openStores({ ...definitions, logs: fileLogs({ dir: testFolder() }) });
    onTestFinished(() => stores.close());
    await stores.create('acme');
    return setUp(stores, { storeOf: () => 'acme' });
  },
  'a state machine'() {
    const { fsm, propose } = machineWith([]);
    return setUp(fsm, { propose });
  },
  async 'a node'() {
    const node = await openNode({ ...definitions, commands, consensus: localCluster().member('a') });
    onTestFinished(() => node.close());
    await node.waitForRelease();
    return setUp(node);
  },
};

describe.each(Object.entries(deployments))('a served command on %s', (_title, start) => {
  it.each(['save', 'insert', 'refill'])('cannot remove a hidden field with %s', async (name) => {
    const { run, rows, errors } = await start();
    await expect(run(name, edited)).rejects.toMatchObject({ ...refusal, data: undefined });
    expect(await rows()).toEqual([stored]);
    expect(errors).toMatchObject([{ ...refusal, message: expect.stringContaining('update(key, fields)') }]);
    expect(String(errors[0])).not.toContain(COST);
    await run(name, edited, boss);
    expect(await rows()).toEqual([edited]);
  });

  it.each(['save', 'insert', 'merge'])('cannot set a hidden field to null with %s', async (name) => {
    const { run, rows } = await start();
    const nulled = { ...edited, cost: null };
    await expect(run(name, nulled)).rejects.toMatchObject(refusal);
    expect(await rows()).toEqual([stored]);
    await run(name, nulled, boss);
    await run(name, { ...nulled, title: 'Null already' });
    expect(await rows()).toEqual([{ ...nulled, title: 'Null already' }]);
  });

  it('cannot reset a hidden field to the default that its input has got', async () => {
    const { run, handler } = await start();
    await run('saveOffer', { id: 'o1', cost: COST }, boss);
    await expect(run('saveOffer', { id: 'o1' })).rejects.toMatchObject(refusal);
    expect(await handler.readAs(boss, queryOn({ offers })('offers'))).toMatchObject([{ cost: COST }]);
  });

  it('can keep it, set it, clear it with update, and delete its row', async () => {
    const { run, rows, errors } = await start();
    await run('patch', edited);
    expect(await rows()).toEqual([{ ...edited, cost: COST }]);
    await run('clear', 't1');
    await run('save', { ...edited, title: 'No cost to lose' });
    await run('save', stored);
    await run('remove', 't1');
    await run('insert', edited);
    expect([await rows(), errors]).toEqual([[edited], []]);
  });
});

const Noted = z.object({ id: z.string(), title: z.string(), done: z.boolean(), cost: z.number().default(0) });
const valibotFields = { id: v.string(), title: v.string(), done: v.boolean() };
const arkFields = { id: 'string', title: 'string', done: 'boolean' } as const;
const notedCodec = t.strict({ id: t.string, title: t.string, done: t.boolean, cost: t.number });
const noted = { ...stored, done: false };

/** Runs a handler as a user who does not see the cost of `noted`. Resolves to the new cost, or the error's code. */
async function costAfter(
  schema: object,
  write: (rows: Record<'get' | 'put' | 'insert' | 'update' | 'delete', Function>) => unknown,
): Promise<unknown> {
  const tables = { tickets: table(schema as typeof Noted, { primaryKey: 'id' }) };
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  store.transact((tx) => tx.tickets.insert(noted));
  const act = commandOn(tables).forUser()(z.null(), (tx) => void write(tx.tickets as never), { allow: true });
  const options = { commands: { act }, access: { tickets: rule }, authenticate, onError() {} };
  const handler = serve(store, options as never);
  onTestFinished(() => handler.close());
  return handler.run('act' as never, null as never, { user: ada }).then(
    () => store.now().tickets.get('t1')!.cost,
    ({ code }: { code: string }) => code,
  );
}

describe.each([
  ['Zod', Noted],
  ['a function', Noted.extend({ cost: z.number().default(Math.random) })],
  ['Valibot', v.object({ ...valibotFields, cost: v.optional(v.number(), 0) })],
  ['ArkType', type({ ...arkFields, cost: 'number = 0' })],
  ['a schema that cannot be read', withShape(Noted, notedCodec)],
])('a hidden field with a default of %s', (_title, schema) => {
  const reset = { ...noted, cost: 0 };

  it('cannot be changed by a whole row', async () => {
    const writes: Parameters<typeof costAfter>[1][] = [
      (rows) => rows.put(reset),
      (rows) => [rows.delete('t1'), rows.insert(reset)],
      (rows) => rows.update('t1', reset),
      (rows) => rows.update('t1', { id: 't1', cost: 0 }),
      (rows) => rows.update('t1', { title: 'Jam', done: true, cost: 0 }),
    ];
    for (const write of writes) expect(await costAfter(schema, write)).toBe(refusal.code);
  });

  it('can be kept by a whole row, and changed by a smaller patch or a callback', async () => {
    expect(await costAfter(schema, (rows) => rows.put({ ...rows.get('t1'), done: true }))).toBe(COST);
    expect(await costAfter(schema, (rows) => rows.update('t1', { id: 't1', title: 'Jam', done: true }))).toBe(COST);
    expect(await costAfter(schema, (rows) => rows.update('t1', { done: true, cost: 5 }))).toBe(5);
    expect(await costAfter(schema, (rows) => rows.update('t1', () => reset))).toBe(0);
  });
});

it.each([
  ['Zod', Noted.extend({ cost: z.number(), done: z.boolean().default(false) })],
  ['Valibot', v.object({ ...valibotFields, cost: v.number() })],
  ['ArkType', type({ ...arkFields, done: 'boolean = false', 'cost?': 'number' })],
  ['io-ts', notedCodec],
])('lets a whole row change a hidden field of %s that has no default', async (_title, schema) => {
  expect(await costAfter(schema, (rows) => rows.put({ ...noted, cost: 5 }))).toBe(5);
});

it('refuses to reset a hidden field to its default, unless the row has expired', async () => {
  let now = 0;
  const store = createStore({ ...definitions, clock: () => now, expiry: 'transactions' });
  const { run } = await setUp(store);
  store.transact((tx) => tx.offers.insert({ id: 'o1', cost: COST, until: 10 }));
  await expect(run('offer', 'o1')).rejects.toMatchObject(refusal);
  now = 20;
  await run('offer', 'o1');
  expect(store.now().offers.get('o1')?.cost).toBe(0);
});

it('replaces a row that has expired with very many others', async () => {
  let now = 0;
  const store = createStore({ ...definitions, clock: () => now });
  const { run } = await setUp(store);
  store.transact((tx) => {
    for (let i = 0; i < 2000; i++) tx.offers.insert({ id: `o${i}`, cost: COST, until: 10_000 });
  });
  now = 20_000;
  await run('offer', 'o1');
  expect(store.now().offers.get('o1')?.cost).toBe(0);
});

it('undoes a command that has added a hidden field', async () => {
  const { handler, run, rows } = await setUp(createStore(definitions));
  await run('clear', 't1');
  await run('save', stored);
  await handler(postRequest({ id: 'undo', name: 'memoir.undo' }));
  expect(await rows()).toEqual([{ id: 't1', title: 'Printer' }]);
});

it('keeps all fields of a table whose rule fails', async () => {
  const access = { tickets: { read: true, hide: () => ['costs'] } };
  const { run } = await setUp(createStore(definitions), { access });
  await expect(run('save', edited)).rejects.toMatchObject(refusal);
  await run('patch', edited);
});

it('accepts the removal under the rules of 0.12', async () => {
  const { run, rows } = await setUp(createStore({ ...definitions, ...olderRules({}) }));
  await run('save', edited);
  expect(await rows()).toEqual([edited]);
});

it('is refused by a machine without a server, and in a replay, since the entry has the fields', async () => {
  const entries: Parameters<typeof machineWith>[0] = [];
  const { fsm, propose } = machineWith(entries);
  const { run } = await setUp(fsm, { propose });
  using onto = await fsm.store.fork();
  await expect(run('save', edited)).rejects.toMatchObject(refusal);
  const follower = createFsm({ ...definitions, commands });
  expect(entries.map((entry) => follower.apply(entry)).at(-1)).toMatchObject({ status: 'rejected', ...refusal });
  await replay(fsm.store, { onto, commands, entries });
  expect([follower.store.now().tickets.get('t1'), onto.now().tickets.get('t1')]).toEqual([stored, stored]);
});

it('does not remove the field in a replay of records', async () => {
  const store = createStore(definitions);
  const { run } = await setUp(store, { record: true });
  using onto = await store.fork();
  await expect(run('save', edited)).rejects.toMatchObject(refusal);
  await replay(store, { onto, commands });
  expect(onto.now().tickets.get('t1')).toEqual(stored);
});
