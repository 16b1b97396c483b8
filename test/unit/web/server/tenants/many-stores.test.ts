import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { MemoirError, table, type Tables } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { Tokens } from '../../../../../src/web/server/sync/tokens.js';
import { HOSTING, type Hosting } from '../../../../../src/tenants/hosting.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import {
  member,
  serveTeams,
  teamClient,
  teamTables,
  type TeamOptions,
} from '../../../../support/servers/served-teams.js';

async function setUp(options: TeamOptions = {}, tables: Tables = teamTables) {
  const dir = testFolder();
  const stores = await openStores({ tables: tables as typeof teamTables, logs: fileLogs({ dir }), openMax: 1 });
  onTestFinished(() => stores.close());
  const served = serveTeams(stores, options);
  return { ...served, stores, a: member(served.send, 'a'), b: member(served.send, 'b') };
}

const bodyOf = async (response: Promise<Response>): Promise<unknown> => (await response).json();

it.each(['global', 'perStore'] as const)('keeps rows, command ids and undo apart with %s ids', async (userIds) => {
  const { a, b, errors } = await setUp({ userIds });
  for (const one of [a, b]) await one.add('same');
  await a.add('own');
  expect(await b.notes()).toEqual(['same']);
  await b.post('/commands', { id: 'u', name: 'memoir.undo' });
  expect([await a.notes(), await b.notes(), errors]).toEqual([['own', 'same'], [], []]);
});

it('reads as a user only in the store that storeOf chooses', async () => {
  const { a, handler } = await setUp({ access: { notes: { read: { id: { ne: 'hidden' } } } } });
  for (const id of ['seen', 'hidden']) await a.add(id);
  const read = (team?: string, store?: string) =>
    handler.readAs({ id: 'ada', team }, queryOn(teamTables)('notes'), { store });
  expect([await read('a'), await read('new'), await read('a', 'a')]).toEqual([[{ id: 'seen' }], [], [{ id: 'seen' }]]);
  await expect(read('new', 'a')).rejects.toMatchObject({ code: 'Conflict', path: 'store' });
  await expect(read(undefined, 'a')).rejects.toMatchObject({ code: 'OptionInvalid', path: 'store' });
});

it('runs a command only in the store that storeOf chooses', async () => {
  const { handler, stores } = await setUp({ prefix: '/teams/{store}' });
  const run = (team?: string, store?: string) =>
    handler.run('add', `of ${team}` as never, { user: { id: 'ada', team }, id: 'same', store });
  await Promise.all([run('a'), run('b', 'b'), run('a', 'a')]);
  await expect(run('c', 'a')).rejects.toMatchObject({ code: 'Conflict', path: 'store', isRetryable: false });
  await expect(run(undefined, 'a')).rejects.toMatchObject({ code: 'OptionInvalid', path: 'store' });
  for (const name of ['a', 'b'])
    expect(await stores.use(name, (store) => [...store.now().notes.scan()])).toEqual([{ id: `of ${name}` }]);
});

it('answers with OptionInvalid if storeOf uses a missing store', async () => {
  const { a, stores, errors } = await setUp({ storeOf: (): Promise<string> => stores.use('logins', () => 'a') });
  expect([await bodyOf(a.add('1')), errors]).toMatchObject([{ status: 400, code: 'OptionInvalid' }, []]);
});

it('runs a command while it drains, also if storeOf is pending and the store is not open', async () => {
  const lookup = Promise.withResolvers<void>();
  const { a, handler, stores } = await setUp({ storeOf: () => lookup.promise.then(() => 'a') });
  const running = handler.run('add', 'late', { user: { id: 'ada', team: 'a' } });
  handler.drain();
  lookup.resolve();
  await running;
  expect((await a.post('/commands', { id: 'c1', name: 'add', input: 'refused' })).status).toBe(503);
  expect(await stores.use('a', (store) => [...store.now().notes.scan()])).toEqual([{ id: 'late' }]);
});

it('removes a hidden field from a result, whatever the store', async () => {
  const cards = table(t.strict({ id: t.string, cost: t.number }), { primaryKey: 'id' });
  const add = commandOn({ cards })(t.string, (tx, id) => tx.cards.insert({ id, cost: 1 }), { allow: true });
  const access = { cards: { read: true, hide: ['cost'] } };
  const { a, b, errors } = await setUp({ commands: { add }, access } as never, { ...teamTables, cards });
  for (const one of [a, b]) expect(await (await one.add('1')).json()).toHaveProperty('value', { id: '1' });
  expect(errors).toEqual([]);
});

it('creates a store only if createStore allows it', async () => {
  const { a, b, stores } = await setUp({ createStore: (name) => Promise.resolve(name === 'a') });
  expect((await a.add('1')).status).toBe(200);
  expect(await bodyOf(b.add('1'))).toMatchObject({ status: 404, reason: 'StoreNotFound' });
  expect(await stores.has('b')).toBe(false);
});

it('refuses a missing, invalid or different name before it creates anything', async () => {
  const { send, stores } = await setUp();
  const naming = (name: string) => bodyOf(member(send, 'a', { 'memoir-store': name }).add('1'));
  expect(await bodyOf(send('/changes', {}))).toMatchObject({ status: 403 });
  expect(await bodyOf(member(send, 'x'.repeat(81)).add('1'))).toMatchObject({ reason: 'StoreNameInvalid' });
  expect(await naming('%')).toMatchObject({ status: 400, reason: 'StoreNameInvalid' });
  expect(await naming('b')).toMatchObject({ status: 409, reason: 'StoreChanged' });
  expect([await stores.has('a'), await stores.has('b')]).toEqual([false, false]);
});

it('answers 500 if a store cannot be opened, and tells only the operator why', async () => {
  const { a, b, stores, errors } = await setUp();
  const cause = new MemoirError('KeyInvalid', 'secret');
  vi.spyOn((stores as unknown as { [HOSTING]: Hosting })[HOSTING], 'reach').mockRejectedValueOnce(cause);
  expect(await bodyOf(a.add('1'))).toMatchObject({ status: 500, detail: 'the store a cannot be opened' });
  expect(errors).toMatchObject([{ cause }]);
  expect((await b.add('1')).status).toBe(200);
});

it('answers 503 for a store that only a newer release can open', async () => {
  const { a, stores } = await setUp();
  const cause = new MemoirError('SchemaIncompatible', 'migrated', { reason: 'ReleaseTooOld' });
  vi.spyOn((stores as unknown as { [HOSTING]: Hosting })[HOSTING], 'reach').mockRejectedValueOnce(cause);
  expect(await bodyOf(a.add('1'))).toMatchObject({ status: 503, reason: 'ReleaseTooOld' });
});

it.each([
  { storeOf: 1 },
  { createStore: 1 },
  { userIds: 1 },
  { prefix: '/a{store}' },
  { access: { x: {} } },
  { secret: 'a' },
])('refuses the option %j at once', async (options) => {
  await expect(setUp(options as never)).rejects.toMatchObject({ code: 'DefinitionInvalid' });
});

it('takes the name from the path, and describes the header', async () => {
  const { sendTo, stores } = await setUp({ prefix: '/teams/{store}/api', storeOf: ({ store }) => store });
  const send = sendTo('http://localhost/teams/%C3%A4%2Fb/api');
  await member(send, '').add('1');
  expect(await stores.has('ä/b')).toBe(true);
  expect(await (await send('/openapi.json', {})).text()).toContain('memoir-store');
});

it.each([
  ['global', 429],
  ['perStore', 200],
] as const)('counts connections by %s ids', async (userIds, status) => {
  const { a, b } = await setUp({ userIds, limits: { connectionsPerUser: 1 } });
  await a.changes();
  expect((await b.add('1')).status).toBe(status);
});

it('holds a store for a stream until that ends', async () => {
  const { a, b, stores, handler } = await setUp();
  const [first, second] = [await a.changes(), await b.changes()];
  expect(stores.stats().open).toBe(2);
  handler.disconnect((_user, _request, store) => store === 'a');
  expect(await first.text()).toContain('LoginExpired');
  await expect.poll(() => stores.stats().largest).toMatchObject([{ name: 'b' }]);
  await stores.delete('b');
  expect(await second.text()).toContain('resume the stream');
});

it('lets a long answer be read after the stores have closed', async () => {
  const { a, stores } = await setUp();
  await stores.use(
    'a',
    (store) =>
      store.transact((tx) => {
        for (let i = 0; i < 1000; i++) tx.notes.insert({ id: String(i).padEnd(200) });
      }),
    { create: true },
  );
  const response = await a.post('/query', { query: { from: 'notes' } });
  await stores.close();
  expect(await response.json()).toHaveProperty('result.length', 1000);
});

it('ends a stream when storeOf finds another store', async () => {
  let team = 'a';
  const { a } = await setUp({ storeOf: () => Promise.resolve(team), reauthenticateMs: 10 });
  const stream = await a.changes();
  team = 'b';
  expect(await stream.text()).toContain('the store of the login has changed');
});

it('keeps the commands of a client queued while its user is in another team', async () => {
  const { send, stores, a } = await setUp({ userIds: 'perStore' });
  let team = 'b';
  const { client, shown } = teamClient(send, 'a', () => team);
  const running = client.run('add', '1');
  await expect.poll(() => client.status.needs).toBe('login');
  team = 'a';
  await running;
  await a.add('2');
  await expect.poll(() => shown.ids).toEqual(['1', '2']);
  expect(await stores.has('b')).toBe(false);
});

it('accepts a sync token only in its own store', () => {
  const tokens = Tokens.of(undefined);
  const [user, held, a] = [{ id: 1 }, { lineage: 'l', offset: 1, checksum: 0, failed: [] }, tokens.forStore('a')];
  const resume = { owner: a.ownerOf(user, 'd'), token: a.tokenOf('d', held), subscriptions: [] };
  expect(['a', 'b'].map((name) => tokens.forStore(name).read(resume, user, 'd'))).toEqual([held, undefined]);
});
