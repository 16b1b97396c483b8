import { expect, it } from 'vitest';

import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';
import { keyOf } from '../../../src/web/client/storage/shared-queue.js';
import { databaseName, NAMES, type StoredContent } from '../../../src/web/client/storage/stored-content.js';
import { query, servedDesk, watch } from '../../support/servers/synced-desk.js';

const first = query('tickets', { where: { id: 't1' }, select: ['votes'] });
const ignore = (): void => {};

type Answer<A> = Parameters<typeof answerTo<A>>[0];
type Connection = {
  close(): void;
  transaction(name: string): { objectStore(name: string): { count(): Answer<number> } };
};
declare const indexedDB: { open(name: string): Answer<Connection> };

/** Two stores, and a vote that a client without `store` has left in the storage. */
async function setUp() {
  const desks = { a: servedDesk(), b: servedDesk() };
  const storage = crypto.randomUUID();
  const earlier = desks.a.clientOf('ada', { storage });
  earlier.disconnect();
  earlier.run('vote', 't1').catch(ignore);
  await earlier.close();
  const openTab = (store: 'a' | 'b', more: object = {}) => {
    const client = desks[store].clientOf('ada', { storage, store, ...more });
    watch(client.live(first));
    return client;
  };
  const votes = () => Object.values(desks).map(({ store }) => store.now().tickets.get('t1')!.votes);
  return { storage, openTab, votes };
}

it('sends a command that memoir 0.12 has stored only to the store that it names', async () => {
  const { storage, openTab, votes } = await setUp();
  const database = await IndexedDb.open<StoredContent>(databaseName(storage, 'ada'), NAMES);
  await database.transact('readwrite', async ({ commands }) => {
    for (const one of await answerTo(commands.getAll())) commands.put({ ...one, madeIn: { store: 'b' } }, keyOf(one));
  });
  database.close();
  await openTab('a').run('vote', 't1');
  expect(votes()).toEqual([1, 0]);
  openTab('b');
  await expect.poll(votes).toEqual([1, 1]);
});

it('keeps a command that names no store until the program assigns it', async () => {
  const { openTab, votes } = await setUp();
  const errors: unknown[] = [];
  openTab('a', { onError: (error: unknown) => errors.push(error) });
  await expect.poll(() => errors).toMatchObject([{ reason: 'CommandsHeld' }]);
  openTab('b', { onUnassigned: () => 'send' });
  await expect.poll(votes).toEqual([0, 1]);
});

it("deletes the user's databases of all stores at a logout, also under an open tab, and no others", async () => {
  const { storage, openTab } = await setUp();
  const kept = [databaseName([storage, 'a'], 'grace'), databaseName([`${storage}2`, 'a'], 'ada')];
  for (const name of kept) (await IndexedDb.open(name, [])).close();
  const [leaving, staying] = [openTab('a', { onError: ignore }), openTab('b', { onError: ignore })];
  for (const tab of [leaving, staying]) await tab.run('vote', 't1');
  await leaving.close({ forget: true });
  expect(await staying.run('vote', 't1')).toBe(2);
  await staying.close();
  expect(new Set((await IndexedDb.names()).filter((name) => name.includes(storage)))).toEqual(new Set(kept));
});

it('empties the database of another store at a logout, even if a connection keeps it from being deleted', async () => {
  const { storage, openTab } = await setUp();
  const other = openTab('b', { onError: ignore });
  await other.run('vote', 't1');
  other.disconnect();
  other.run('vote', 't1').catch(ignore);
  await other.close();
  const blocking = await answerTo(indexedDB.open(databaseName([storage, 'b'], 'ada')));
  const count = () => answerTo(blocking.transaction('commands').objectStore('commands').count());
  expect(await count()).toBeGreaterThan(0);
  await openTab('a').close({ forget: true });
  expect(await count()).toBe(0);
  blocking.close();
});

it('sends commands to a server with one store while no state arrives', async () => {
  const { store, clientOf } = servedDesk();
  const client = clientOf('ada', { storage: crypto.randomUUID() }, (path, send) =>
    path === 'sync' ? new Promise(ignore) : send(),
  );
  client.run('vote', 't1').catch(ignore);
  await expect.poll(() => store.now().tickets.get('t1')!.votes).toBe(1);
});
