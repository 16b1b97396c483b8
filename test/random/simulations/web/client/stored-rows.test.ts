import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { randomSeed } from '../../../../support/random/random-seed.js';
import { TestRandom } from '../../../../support/random/test-random.js';
import { BroadcastChannels } from '../../../../support/tabs/browser/broadcast-channels.js';
import { Database } from '../../../../support/tabs/browser/database.js';
import { Network } from '../../../../support/tabs/browser/network.js';
import { Page } from '../../../../support/tabs/browser/page.js';
import { WebLocks } from '../../../../support/tabs/browser/web-locks.js';
import { EventLoop } from '../../../../support/tabs/event-loop.js';
import { loadClient, loadServer, type Definitions } from '../../../../support/tabs/libraries.js';
import { Realm } from '../../../../support/tabs/realm.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 8);
const user = { id: 'ada' };

/** @param cardFields the further fields that a release gives to cards */
function define({ table, commandOn }: Definitions, cardFields: t.Props = {}) {
  const lists = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const cards = table(t.strict({ ...cardFields, id: t.string, listId: t.string }), {
    primaryKey: 'id',
    references: { list: { fields: ['listId'], to: () => lists } },
  });
  const tables = { lists, cards };
  const add = commandOn(tables).forUser()(t.string, (tx, id) => void tx.lists.insert({ id }), { allow: true });
  return { tables, commands: { add } };
}

/** How a server with many stores refuses the store of a request. */
function refusal(status: number, code: string, reason: string): Response {
  return new Response(JSON.stringify({ status, code, reason, path: 'store' }), {
    status,
    headers: { 'content-type': 'application/problem+json' },
  });
}

/** A browser, and a server with one list and one card. */
function setUp(seed = 1) {
  const loop = new EventLoop(new TestRandom(seed));
  const memoir = loadServer({ ...new Realm(loop).globals(), fetch: undefined });
  const { tables, commands } = define(memoir);
  const store = memoir.createStore({ tables: { ...tables, ...memoir.sessionTables() } });
  store.transact((tx) => [tx.lists.insert({ id: 'secret' }), tx.cards.insert({ id: 'card', listId: 'secret' })]);
  const access = { lists: { read: true }, cards: { read: true } };
  const handler = memoir.serve(store, { commands, access, authenticate: () => ({ user }) });
  const server = { isRefusing: false };
  const network = new Network(loop, async (request) => {
    if (server.isRefusing) return refusal(404, 'OptionInvalid', 'StoreNotFound');
    return handler(request);
  });
  const database = new Database(loop);
  const shared = { database, locks: new WebLocks(), channels: new BroadcastChannels() };
  const browser = { ...shared, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };
  const errors: unknown[] = [];

  async function open(cardFields: t.Props = {}) {
    const page = new Page(browser);
    const library = loadClient(page.globals());
    const own = define(library, cardFields);
    const client = library.connect({ ...own, url: '/', user, storage: 'board', onError: (one) => errors.push(one) });
    const query = library.queryOn(own.tables);
    const queries = {
      lists: query('lists'),
      cards: query('cards'),
      count: query('lists', { measures: { count: 'count' } }),
      byCards: query('lists', { orderBy: { 'cards.$count': 'desc' } }),
    };
    const shown: Record<string, unknown> = {};
    for (const [name, one] of Object.entries(queries))
      client.live<unknown>(one).subscribe((result) => (shown[name] = result));
    await loop.advance(1000);
    return { page, client, shown };
  }
  const stored = (name: string): unknown[] => [...database.stores.get(name)!.values()];
  return { loop, store, server, network, errors, open, stored };
}

const LOADING = { value: [], isLoading: true };
const LISTS = { value: [{ id: 'secret' }], isLoading: false };

describe('a release that changes one table', () => {
  const optional = { note: t.union([t.string, t.undefined]) };

  it('shows the stored rows of the others offline, and stores all rows once it is online', async () => {
    const { loop, network, errors, open } = setUp();
    await (await open()).page.close();
    network.isOnline = false;
    // The second page shows that the first has left the storage as it was.
    for (let i = 0; i < 2; i++) {
      const { page, shown } = await open(optional);
      expect(shown).toMatchObject({ lists: LISTS, cards: LOADING, byCards: { isLoading: true } });
      expect(shown['count']).toEqual({ value: { count: 1 }, isLoading: false });
      await loop.advance(30_000);
      await page.close();
    }
    network.isOnline = true;
    await (await open(optional)).page.close();
    network.isOnline = false;
    const { shown } = await open(optional);
    expect([shown, errors]).toMatchObject([{ lists: LISTS, cards: { value: [{ id: 'card' }], isLoading: false } }, []]);
  });
});

describe('when the server refuses the store', { timeout: 60_000 + SEEDS * 1000 }, () => {
  it('a tab that has not heard of it does not store its rows again', async () => {
    const { loop, server, network, open, stored } = setUp();
    const paused = await open();
    await loop.run(() => paused.client.disconnect());
    await paused.page.setVisibility('hidden');
    server.isRefusing = true;
    network.cutAll();
    await (await open()).page.close();
    await paused.page.setVisibility('visible');
    await loop.advance(60_000);
    expect(stored('rows')).toEqual([]);
  });

  it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
    'all tabs lose the rows and keep the commands, until it is back (seed %i)',
    async (seed) => {
      const { loop, store, server, network, errors, open, stored } = setUp(seed);
      const { random } = loop;
      const tabs = [await open(), await open(), await open()];
      const ids = ['a', 'b', 'c', 'd'];
      const refusedAt = random.below(ids.length);
      for (const [i, id] of ids.entries()) {
        if (i === refusedAt) {
          server.isRefusing = true;
          network.cutAll();
        }
        await loop.run(() => void random.pick(tabs).client.run('add', id).catch(errors.push.bind(errors)));
        await loop.advance(random.below(random.pick([5, 50, 500])));
      }
      await loop.advance(30_000);
      expect(tabs.map(({ client }) => client.status.noStore)).toEqual(['missing', 'missing', 'missing']);
      expect(JSON.stringify([tabs.map(({ shown }) => shown), stored('rows'), stored('state')])).not.toContain('secret');
      for (const { page } of tabs) await page.close();

      network.isOnline = false;
      const next = await open();
      expect(JSON.stringify(next.shown)).not.toContain('secret');
      // Commands of different tabs have no order, and those before the refusal may have been answered.
      const waiting = next.client.status.waiting.map(({ input }) => input as string).toSorted();
      expect(waiting.filter((id) => id >= ids[refusedAt]!)).toEqual(ids.slice(refusedAt));
      network.isOnline = true;
      server.isRefusing = false;
      await loop.advance(30_000);
      const lists = [...ids, 'secret'].map((id) => ({ id }));
      expect([[...store.now().lists.scan()], next.shown['lists']]).toEqual([lists, { value: lists, isLoading: false }]);
      expect([stored('rows').length, stored('commands'), errors]).toEqual([lists.length + 1, [], []]);
    },
  );
});
