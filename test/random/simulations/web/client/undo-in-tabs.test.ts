import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { TestRandom } from '../../../../support/random/test-random.js';
import { BroadcastChannels } from '../../../../support/tabs/browser/broadcast-channels.js';
import { Database } from '../../../../support/tabs/browser/database.js';
import { Network } from '../../../../support/tabs/browser/network.js';
import { Page } from '../../../../support/tabs/browser/page.js';
import { WebLocks } from '../../../../support/tabs/browser/web-locks.js';
import { EventLoop } from '../../../../support/tabs/event-loop.js';
import { loadClient, loadServer, type Definitions } from '../../../../support/tabs/libraries.js';
import { Realm } from '../../../../support/tabs/realm.js';

const user = { id: 'ada' };

function define({ table, commandOn, Rejection }: Definitions) {
  const tables = { cards: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
  const add = commandOn(tables).forUser()(
    t.string,
    (tx, id) => {
      if (id === 'rejected') throw new Rejection('Refused', 'as planned');
      tx.cards.insert({ id });
    },
    { allow: true, canUndo: () => true },
  );
  return { tables, commands: { add } };
}

/** A browser that is offline. Its one tab has made the card `earlier`, and then queued a command that adds `card`. */
async function offlineAfter(card: string) {
  const loop = new EventLoop(new TestRandom(1));
  const server = loadServer({ ...new Realm(loop).globals(), fetch: undefined });
  const { tables, commands } = define(server);
  const store = server.createStore({ tables: { ...tables, ...server.sessionTables() } });
  const network = new Network(loop, server.serve(store, { commands, authenticate: () => ({ user }) }));
  const storage = { database: new Database(loop), locks: new WebLocks(), channels: new BroadcastChannels() };
  const browser = { ...storage, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };

  function open() {
    const page = new Page(browser);
    const memoir = loadClient(page.globals());
    return { page, client: memoir.connect({ ...define(memoir), url: '/', user, storage: 'cards', onError() {} }) };
  }
  const act = async (action: () => Promise<unknown>): Promise<void> => {
    await loop.run(() => void action().catch(() => undefined));
    await loop.advance(500);
  };
  /** Goes online, and returns the cards and the number of waiting commands. */
  async function finish({ client }: ReturnType<typeof open>) {
    network.isOnline = true;
    await loop.advance(30_000);
    return [Array.from(store.now().cards.scan(), ({ id }) => id), client.status.waiting.length];
  }

  const first = open();
  await act(() => first.client.run('add', 'earlier'));
  network.isOnline = false;
  network.cutAll();
  await act(() => first.client.run('add', card));
  return { first, open, act, finish };
}

const CARDS = ['rejected', 'accepted'];

it.each(CARDS)("an undo takes back only another tab's %s command", async (card) => {
  const { open, act, finish } = await offlineAfter(card);
  const second = open();
  await act(() => Promise.resolve());
  await act(() => second.client.undo());
  expect(await finish(second)).toEqual([['earlier'], 0]);
});

it.each(CARDS)('an undo right after a reload takes back only the stored %s command', async (card) => {
  const { first, open, act, finish } = await offlineAfter(card);
  await first.page.close();
  const second = open();
  await act(() => second.client.undo());
  await second.page.close();
  expect(await finish(open())).toEqual([['earlier'], 0]);
});
