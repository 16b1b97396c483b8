import { expect, it } from 'vitest';

import { answerTo, IndexedDb } from '../../src/platform/browser/indexed-db.js';
import { keyOf } from '../../src/web/client/storage/shared-queue.js';
import { databaseName, NAMES, type StoredContent } from '../../src/web/client/storage/stored-content.js';
import { query, servedDesk, watch } from '../support/servers/synced-desk.js';

const first = query('tickets', { where: { id: 't1' }, select: ['votes'] });
const ignore = (): void => {};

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

it('sends commands to a server with one store while no state arrives', async () => {
  const { store, clientOf } = servedDesk();
  const client = clientOf('ada', { storage: crypto.randomUUID() }, (path, send) =>
    path === 'sync' ? new Promise(ignore) : send(),
  );
  client.run('vote', 't1').catch(ignore);
  await expect.poll(() => store.now().tickets.get('t1')!.votes).toBe(1);
});
