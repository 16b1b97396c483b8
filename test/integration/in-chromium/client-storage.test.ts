import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { table } from '../../../src/entries/index.js';
import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';
import { queryOn } from '../../../src/entries/query.js';
import { deskCommands, deskTables, query, servedDesk, watch, type Link } from '../../support/servers/synced-desk.js';

const all = query('tickets', { select: ['votes', 'note'] });
const offline: Link = () => Promise.reject(new Error('offline'));
const ignore = (): void => {};

/** A desk whose first tab has loaded all tickets. */
async function storedDesk(link?: Link) {
  const desk = servedDesk();
  const storage = crypto.randomUUID();
  const tabOf = (user = 'ada', own?: Link, more = {}) => {
    const client = desk.clientOf(user, { storage, ...more }, own);
    return { client, seen: watch(client.live(all)) };
  };
  const first = tabOf('ada', link);
  await expect.poll(() => first.seen.last().isLoading).toBe(false);
  // This resolves after the storage has been written to, so the tab has begun to write the state.
  await first.client.run('comment', 't1');
  return { ...desk, storage, tabOf, first: first.client, votes: () => desk.store.now().tickets.get('t1')!.votes };
}

type Answer<A> = Parameters<typeof answerTo<A>>[0];
declare const indexedDB: {
  databases(): Promise<{ name: string }[]>;
  open(
    name: string,
  ): Answer<{ close(): void; transaction(name: string): { objectStore(name: string): { count(): Answer<number> } } }>;
};

async function databasesOf(storage: string) {
  return (await indexedDB.databases()).map(({ name }) => name).filter((name) => name.includes(storage));
}

/** Keeps a transaction open on the commands, and returns the function that ends it. */
async function block(storage: string) {
  const database = await IndexedDb.open<{ commands: object }>((await databasesOf(storage))[0]!, ['commands']);
  const blocking = new AbortController();
  const blocked = database.transact('readwrite', async ({ commands }) => {
    while (!blocking.signal.aborted) await answerTo(commands.get(''));
  });
  return () => (blocking.abort(), blocked.then(() => database.close()));
}

it('shows the stored rows and commands without a network, and a later tab sends the commands once', async () => {
  const { first, tabOf, votes } = await storedDesk();
  first.disconnect();
  for (const _ of [1, 2]) first.run('vote', 't1').catch(ignore);
  await first.close();
  const second = tabOf('ada', offline);
  await expect.poll(() => second.seen.last().value[0]?.votes).toBe(2);
  expect([second.seen.last().isLoading, second.client.status.waiting.length]).toEqual([false, 2]);
  await second.client.close();
  const third = tabOf();
  await expect.poll(() => [votes(), third.client.status.waiting.length]).toEqual([2, 0]);
  expect(await third.client.run('vote', 't1')).toBe(3);
  expect(third.seen.last().value[0]!.votes).toBe(3);
});

it('keeps the waiting commands of each store apart', async () => {
  const { tabOf, votes } = await storedDesk();
  const { client } = tabOf('ada', offline, { store: 'a' });
  client.run('vote', 't1').catch(ignore);
  await client.close();
  await tabOf('ada', undefined, { store: 'b' }).client.run('vote', 't2');
  expect(votes()).toBe(0);
  tabOf('ada', undefined, { store: 'a' });
  await expect.poll(votes).toBe(1);
});

it('does not run a command again whose answer the closed tab never got', async () => {
  let isCut = false;
  const { first, tabOf, votes } = await storedDesk(async (path, send) => {
    const response = await send();
    return path === 'commands' && isCut ? new Promise(ignore) : response;
  });
  isCut = true;
  first.run('vote', 't1').catch(ignore);
  await expect.poll(votes).toBe(1);
  await first.close();
  const { client, seen } = tabOf();
  expect(await client.run('vote', 't2')).toBe(1);
  expect([votes(), Math.max(...seen.all.map(({ value }) => value[0]?.votes ?? 0))]).toEqual([1, 1]);
});

it('shows and sends the commands of an open tab, which still gets their outcomes', async () => {
  const { first, tabOf, votes } = await storedDesk();
  first.disconnect();
  const outcomes = Promise.allSettled(['t1', 'unknown'].map((id) => first.run('vote', id)));
  const offlineTab = tabOf('ada', offline);
  await expect.poll(() => offlineTab.seen.last().value[0]?.votes).toBe(1);
  await expect.poll(() => offlineTab.client.status.waiting).toHaveLength(2);
  const errors: unknown[] = [];
  const third = tabOf('ada', undefined, { onError: (error: unknown) => errors.push(error) });
  expect([await third.client.run('vote', 't1'), votes()]).toEqual([2, 2]);
  await expect.poll(() => offlineTab.client.status.waiting).toEqual([]);
  first.reconnect();
  expect([await outcomes, errors]).toMatchObject([[{ value: 1 }, { reason: { code: 'RowNotFound' } }], []]);
});

it('reports a refusal once its tab has closed without learning of it', async () => {
  const { first, tabOf } = await storedDesk();
  first.disconnect();
  first.run('vote', 'unknown').catch(ignore);
  const errors: unknown[] = [];
  await tabOf('ada', undefined, { onError: (error: unknown) => errors.push(error) }).client.run('vote', 't2');
  expect(errors).toEqual([]);
  await first.close();
  await expect.poll(() => errors).toMatchObject([{ code: 'RowNotFound' }]);
});

it('keeps refused commands for all tabs with `keepRefused`, until one of them dismisses each', async () => {
  const { tabOf, first } = await storedDesk();
  await first.close();
  const errors: unknown[] = [];
  const open = (link?: Link) =>
    tabOf('ada', link, { keepRefused: true, onError: (error: unknown) => errors.push(error) }).client;
  const inputsOf = ({ status }: ReturnType<typeof open>) => status.refused.map(({ input }) => input);
  const writer = open();
  await expect(writer.run('vote', 'early')).rejects.toMatchObject({ code: 'RowNotFound' });
  writer.disconnect();
  writer.run('vote', 'late').catch(ignore);
  await writer.close();
  const [sender, other] = [open(), open(offline)];
  await expect.poll(() => [sender, other].flatMap(inputsOf)).toEqual(['early', 'late', 'early', 'late']);
  await other.dismiss(other.status.refused[0]!.id);
  await expect.poll(() => inputsOf(sender)).toEqual(['late']);
  for (const tab of [sender, other]) await tab.close();
  const last = open(offline);
  await expect.poll(() => last.status.refused).toMatchObject([{ input: 'late', error: { code: 'RowNotFound' } }]);
  expect([last.status.waiting, errors]).toEqual([[], []]);
});

it('sends the commands of all tabs in the order in which they were made, whatever the clock says', async () => {
  const { first, tabOf, store } = await storedDesk();
  first.disconnect();
  const tabs = [first, tabOf('ada', offline).client];
  onTestFinished(() => void vi.useRealTimers());
  for (const [i, team] of ['a', 'b', 'c', 'd'].entries()) {
    vi.setSystemTime(1e12 - i * 1e6);
    tabs[i % 2]!.run('move', { id: 't1', team }).catch(ignore);
    await expect.poll(() => tabs.map(({ status }) => status.waiting.length)).toEqual([i + 1, i + 1]);
  }
  for (const tab of tabs) await tab.close();
  await tabOf().client.run('vote', 't2');
  expect(store.history('tickets', 't1').map(({ after }) => after!.team)).toEqual(['red', 'a', 'b', 'c', 'd']);
});

it('keeps newer stored rows when a tab with older ones closes', async () => {
  const { first, tabOf } = await storedDesk();
  const stale = tabOf().client;
  await stale.run('vote', 't2');
  stale.disconnect();
  await first.run('vote', 't1');
  for (const tab of [first, stale]) await tab.close();
  const { seen } = tabOf('ada', offline);
  await expect.poll(() => seen.last().value.map(({ votes }) => votes)).toEqual([1, 1, 0]);
});

it('goes on, and says so, while the database does not answer', async () => {
  const { first, tabOf, storage, votes } = await storedDesk();
  await first.close();
  const unblock = await block(storage);
  const errors: unknown[] = [];
  const { client } = tabOf('ada', undefined, { onError: (error: unknown) => errors.push(error) });
  expect([await client.run('vote', 't1'), errors]).toMatchObject([
    1,
    [{ message: expect.stringContaining('two seconds') }],
  ]);
  await unblock();
  await client.run('vote', 't2');
  await client.close();
  const next = tabOf('ada', offline);
  await expect.poll(() => next.seen.last().value.map((row) => row.votes)).toEqual([1, 1, 0]);
  expect([votes(), next.client.status.waiting]).toEqual([1, []]);
});

it('replaces the stored rows after an erasure, keeps users apart, and forgets at a logout', async () => {
  const { first, tabOf, store } = await storedDesk();
  await first.close();
  await store.erase({ table: 'tickets', key: 't1' });
  const second = tabOf();
  await second.client.run('vote', 't2');
  await second.client.close();
  const third = tabOf('ada', offline);
  await expect.poll(() => third.seen.last().value.map(({ votes }) => votes)).toEqual([1, 0]);
  await third.client.close({ forget: true });
  for (const { client, seen } of [tabOf('ada', offline), tabOf('grace', offline)]) {
    await expect.poll(() => client.status.connection).toBe('offline');
    expect(seen.last()).toEqual({ value: [], isLoading: true });
  }
});

it('takes over the commands of a tab that has made them after this one opened', async () => {
  const { first, tabOf, votes } = await storedDesk();
  const second = tabOf();
  await second.client.run('vote', 't2');
  second.client.disconnect();
  second.client.run('vote', 't1').catch(ignore);
  await second.client.close();
  await expect.poll(() => [votes(), first.status.waiting]).toEqual([1, []]);
});

it.each(['first', 'second'] as const)('deletes the stored data at a logout in the %s of two tabs', async (leaving) => {
  const { first, tabOf, storage } = await storedDesk();
  const second = tabOf().client;
  await second.run('vote', 't2');
  const [gone, staying] = leaving === 'first' ? [first, second] : [second, first];
  await gone.close({ forget: true });
  expect(await staying.run('vote', 't1')).toBe(1);
  await staying.close();
  expect(await databasesOf(storage)).toEqual([]);
});

it('sends at a logout the commands that an earlier page has stored', async () => {
  const { first, tabOf, votes, storage } = await storedDesk();
  first.disconnect();
  first.run('vote', 't1').catch(ignore);
  await first.close();
  await tabOf().client.close({ forget: true });
  expect([votes(), await databasesOf(storage)]).toEqual([1, []]);
});

it('sends no command of a tab that has logged out', async () => {
  const { first, tabOf, votes } = await storedDesk();
  const other = tabOf('ada', undefined, { onError: ignore }).client;
  for (const tab of [first, other]) tab.disconnect();
  first.run('vote', 't1').catch(ignore);
  await expect.poll(() => other.status.waiting).toMatchObject([{ name: 'vote' }]);
  await first.close({ forget: true });
  other.reconnect();
  expect([await other.run('vote', 't2'), votes(), other.peek(all).value[0]!.votes]).toEqual([1, 0, 0]);
});

it('says at a logout that a busy database still has the data', async () => {
  const { first, storage } = await storedDesk();
  const unblock = await block(storage);
  await expect(first.close({ forget: true })).rejects.toMatchObject({ code: 'LogRefused' });
  await unblock();
  await first.close({ forget: true });
  expect(await databasesOf(storage)).toEqual([]);
});

it('empties the database at a logout, even if another connection keeps it from being deleted', async () => {
  const { first, storage } = await storedDesk();
  const [name] = await databasesOf(storage);
  const blocking = await answerTo(indexedDB.open(name!));
  await first.close({ forget: true });
  expect(await answerTo(blocking.transaction('rows').objectStore('rows').count())).toBe(0);
  blocking.close();
  await expect.poll(() => databasesOf(storage)).toEqual([]);
});

it('shows the rows that memoir 0.3 has stored, and then fetches them again', async () => {
  const { first, tabOf, storage } = await storedDesk();
  await first.close();
  const database = await IndexedDb.open<{ state: object; rows: object }>((await databasesOf(storage))[0]!, [
    'state',
    'rows',
  ]);
  await database.transact('readwrite', async ({ state, rows }) => {
    const {
      tables: _,
      digests: ____,
      isChecked: __,
      stream: ___,
      ...old
    } = (await answerTo(state.get('state'))) as Record<string, unknown>;
    state.put(old, 'state');
    rows.delete((await answerTo(rows.getAllKeys()))[0]!);
  });
  database.close();
  const { seen } = tabOf();
  await expect.poll(() => seen.all.map(({ value }) => value.length)).toEqual([0, 2, 3]);
});

it('deletes the stored data on request, even after the client was closed', async () => {
  const { first, storage } = await storedDesk();
  await first.close();
  expect(await databasesOf(storage)).toHaveLength(1);
  await first.close({ forget: true });
  expect(await databasesOf(storage)).toEqual([]);
});

it('stores no state with gaps after another tab has dropped the rows to make room', async () => {
  const { first, tabOf, storage } = await storedDesk();
  const [name] = await databasesOf(storage);
  const database = await IndexedDb.open<{ state: object; rows: object }>(name!, ['state', 'rows']);
  await database.transact('readwrite', ({ state, rows }) => [state.clear(), rows.clear()]);
  database.close();
  await first.run('vote', 't1');
  await first.close();
  const { client, seen } = tabOf();
  await client.run('vote', 't1');
  expect(seen.last().value.map(({ votes }) => votes)).toEqual([2, 0, 0]);
});

it('sends stored commands if the stored rows do not fit the tables of a new release', async () => {
  const { first, clientOf, storage, votes } = await storedDesk();
  const comments = watch(first.live(query('comments')));
  await expect.poll(() => comments.last().value.length).toBe(1);
  first.disconnect();
  first.run('vote', 't1').catch(ignore);
  await first.close();
  const next = clientOf('ada', { storage, tables: { tickets: deskTables.tickets } });
  expect([await next.run('vote', 't1'), votes()]).toEqual([2, 2]);
});

it.each([
  ['has removed', {}],
  [
    'reads in another version',
    { vote: commandOn(deskTables).forUser()(t.number, () => null, { allow: true, version: 2 }) },
  ],
])('reports a stored command that the new release %s, and sends the others', async (_, changed) => {
  const { first, storage } = await storedDesk();
  first.disconnect();
  for (const name of ['comment', 'vote', 'comment'] as const) first.run(name, 't1').catch(ignore);
  await first.close();
  const commands = { comment: deskCommands.comment, ...changed };
  const { store, clientOf } = servedDesk({ commands });
  const errors: unknown[] = [];
  await clientOf('ada', { storage, commands, onError: (error: unknown) => errors.push(error) }).run('comment', 't2');
  expect(errors).toMatchObject([{ code: 'SchemaIncompatible', data: { name: 'vote', input: 't1' } }]);
  expect(store.now().comments.size).toBe(3);
});

it('keeps the order and the command of a newer tab until the server has its release', async () => {
  const { first, clientOf, storage, store } = await storedDesk();
  const commands = { ...deskCommands, later: deskCommands.move };
  const newer = clientOf('ada', { storage, commands }, offline);
  newer.run('later' as 'move', { id: 't1', team: 'first' }).catch(ignore);
  await newer.close();
  first.run('move', { id: 't1', team: 'second' }).catch(ignore);
  await expect
    .poll(() => first.status)
    .toMatchObject({ needs: 'reload', waiting: [{ name: 'later' }, { name: 'move' }] });
  await first.close();
  const deployed = servedDesk({ commands });
  await deployed.clientOf('ada', { storage, commands }).run('vote', 't2');
  expect(deployed.store.history('tickets', 't1').map(({ after }) => after!.team)).toEqual(['red', 'first', 'second']);
  expect(store.now().tickets.get('t1')!.team).toBe('red');
});

it('removes an erased row that a closed tab has stored', async () => {
  const { first, clientOf, storage, store } = await storedDesk();
  const other = clientOf('ada', { storage });
  await expect.poll(() => other.status.connection).toBe('online');
  await first.close();
  const database = await IndexedDb.open<{ rows: object }>((await databasesOf(storage))[0]!, ['rows']);
  onTestFinished(() => database.close());
  const stored = async () => JSON.stringify(await database.transact('readonly', ({ rows }) => answerTo(rows.getAll())));
  expect(await stored()).toContain('"t3"');
  await store.erase({ table: 'tickets', key: 't3' });
  await expect.poll(stored).not.toContain('"t3"');
});

it('drops the rows that a release with other tables has stored, and keeps its commands', async () => {
  const { first, clientOf, storage } = await storedDesk();
  first.disconnect();
  first.run('vote', 't1').catch(ignore);
  await first.close();
  const Tagged = t.strict({ id: t.string, tags: t.array(t.string) });
  const tables = { tickets: table(Tagged, { primaryKey: 'id', fields: { tags: { default: [] } } }) };
  const next = clientOf('ada', { storage, tables }, offline);
  await expect.poll(() => next.status.waiting.length).toBe(1);
  expect(next.peek(queryOn(tables)('tickets') as never)).toEqual({ value: [], isLoading: true });
});

it('refuses a stored command with its input if that no longer fits, and runs the next one', async () => {
  const { first, storage } = await storedDesk();
  first.disconnect();
  first.run('vote', 't1').catch(ignore);
  first.run('move', { id: 't1', team: 'blue' }).catch(ignore);
  await first.close();
  const commands = { ...deskCommands, vote: commandOn(deskTables).forUser()(t.number, ignore, { allow: true }) };
  const { store, clientOf } = servedDesk({ commands });
  const errors: unknown[] = [];
  const next = clientOf('ada', { storage, commands, onError: (error: unknown) => errors.push(error) });
  await expect.poll(() => errors).toMatchObject([{ code: 'RowInvalid', data: { name: 'vote', input: 't1' } }]);
  expect([store.now().tickets.get('t1')!.team, next.status.needs]).toEqual(['blue', undefined]);
});
