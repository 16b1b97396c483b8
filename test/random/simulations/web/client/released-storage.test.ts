import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  openTab,
  startServer,
  type SavedBrowser,
  type TabOptions,
} from '../../../../compatibility/golden/generators/releases/browser.js';
import { TestRandom } from '../../../../support/random/test-random.js';
import { root } from '../../../../support/repository/repository.js';
import { BroadcastChannels } from '../../../../support/tabs/browser/broadcast-channels.js';
import { Database } from '../../../../support/tabs/browser/database.js';
import { Network, ORIGIN } from '../../../../support/tabs/browser/network.js';
import { Page } from '../../../../support/tabs/browser/page.js';
import { WebLocks } from '../../../../support/tabs/browser/web-locks.js';
import { EventLoop } from '../../../../support/tabs/event-loop.js';
import { loadClient, loadServer } from '../../../../support/tabs/libraries.js';
import { Realm } from '../../../../support/tabs/realm.js';

/** An offline browser with the storage of a release, and a server that has run what that release had sent. */
async function setUp(commit: string, seed = 2) {
  const saved = JSON.parse(
    readFileSync(join(root, `test/compatibility/golden/browser-${commit}.json`), 'utf8'),
  ) as SavedBrowser;
  const loop = new EventLoop(new TestRandom(seed));
  const { store, handler } = startServer(loadServer({ ...new Realm(loop).globals(), fetch: undefined }));
  const headers = { 'content-type': 'application/json' };
  for (const body of saved.requests) {
    void handler(new Request(`${ORIGIN}/commands`, { method: 'POST', headers, body: JSON.stringify(body) }));
    await loop.run(() => undefined);
    await loop.advance(30_000);
  }
  const marks = () => store.now().cards.get('card')!.marks;
  expect(marks()).toEqual(saved.requests.length === 0 ? [] : ['confirmed', 'unanswered']);

  const sent: string[] = [];
  /** Each command that was sent, with the store that its request has named. */
  const routes = new Set<string>();
  const network = new Network(loop, async (request) => {
    const { commands = [] } = (await request.clone().json()) as { commands?: { name: string; input: unknown }[] };
    sent.push(...commands.map(labelOf));
    for (const command of commands) routes.add(`${labelOf(command)} in ${request.headers.get('memoir-store')}`);
    return handler(request);
  });
  network.isOnline = false;
  const database = new Database(loop, saved.database);
  const shared = { database, locks: new WebLocks(), channels: new BroadcastChannels() };
  const browser = { ...shared, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };
  const errors: unknown[] = [];
  // A client with the option `store` has a database of its own.
  const databases = new Map([[saved.database.name, database]]);

  async function open(options: Omit<TabOptions, 'onError'> = {}, ms = 1000) {
    const page = new Page(browser);
    const indexedDB = {
      databases: () => Promise.resolve([saved.database]),
      open: (name: string, version: number) =>
        databases
          .getOrInsertComputed(name, () => new Database(loop))
          .factoryFor(page.realm)
          .open(name, version),
    };
    const tab = openTab(loadClient({ ...page.globals(), indexedDB }), {
      ...options,
      onError: (one) => errors.push(one),
    });
    await loop.advance(ms);
    const kill = (): void => {
      page.kill();
      for (const one of databases.values()) one.forceClose(page.realm);
    };
    return { ...tab, page, kill, waiting: () => tab.client.status.waiting.map(labelOf) };
  }
  return { saved, loop, network, database, sent, routes, errors, marks, open };
}

function labelOf({ name, input }: { readonly name: string; readonly input: unknown }): string {
  return name === 'mark' ? (input as string) : name;
}

const loaded = (value: unknown) => ({ value, isLoading: false });
const LISTS = loaded([{ id: 'done' }, { id: 'todo' }]);

/** Two tabs have made these in turn. The server has run `unanswered`, but its answer was lost. */
const QUEUED = ['unanswered', 'a', 'b', 'c'];
const MARKS = ['confirmed', ...QUEUED];

describe.each([
  { release: '0.3', commit: '50a5953', queued: QUEUED },
  { release: '0.4', commit: '81871ed', queued: [...QUEUED, 'undone', 'memoir.undo'] },
  { release: '0.12', commit: 'e1a2723', queued: [...QUEUED, 'undone', 'memoir.undo'] },
  { release: '0.13', commit: '1f6edc7', queued: [...QUEUED, 'undone', 'memoir.undo'] },
  { release: '0.14', commit: 'bb1e1b1', queued: [...QUEUED, 'undone', 'memoir.undo'] },
])('the storage that memoir $release has written', ({ commit, queued }) => {
  it('shows its rows and results offline, with its commands on top', async () => {
    const { errors, open } = await setUp(commit);
    // An undo has no effect before the server has run it.
    const cards = loaded([{ id: 'card', marks: ['confirmed', ...queued.filter((one) => one !== 'memoir.undo')] }]);
    const count = loaded({ count: 2 });
    // The second page shows that the first has lost nothing.
    for (let i = 0; i < 2; i++) {
      const { page, shown, waiting } = await open();
      expect(shown).toEqual({ lists: LISTS, cards, count });
      expect(waiting()).toEqual(queued);
      await page.close();
    }
    expect(errors).toEqual([]);
  });

  it('has its commands sent once and in order, before a new one', async () => {
    const { loop, network, database, sent, errors, marks, open } = await setUp(commit);
    const { client, page, shown, waiting } = await open();
    await loop.run(() => void client.run('mark', 'new').catch((error: unknown) => errors.push(error)));
    network.isOnline = true;
    await loop.advance(30_000);
    const cards = loaded([{ id: 'card', marks: [...MARKS, 'new'] }]);
    expect([marks(), shown['cards'], waiting()]).toEqual([[...MARKS, 'new'], cards, []]);
    // The first state from the server can tell that `unanswered` has run.
    expect([
      [...queued, 'new'],
      [...queued.slice(1), 'new'],
    ]).toContainEqual(sent);
    await page.close();

    network.isOnline = false;
    expect((await open()).shown).toMatchObject({ lists: LISTS, cards });
    expect([database.save().stores['commands'], errors]).toEqual([{}, []]);
  });

  it('keeps the tables whose rows fit, if another table has changed', async () => {
    const { open } = await setUp(commit);
    const { shown } = await open({ cardFields: { note: t.string } });
    expect(shown).toMatchObject({ lists: LISTS, cards: { value: [], isLoading: true } });
  });

  it('is left as it is by a client with the option store, which warns of its commands', async () => {
    const { saved, loop, network, database, sent, errors, open } = await setUp(commit);
    network.isOnline = true;
    const { waiting } = await open({ store: 'acme' });
    await loop.advance(30_000);
    expect(errors).toMatchObject([{ reason: 'CommandsHeld', path: 'onUnassigned' }]);
    expect([waiting(), sent, database.save()]).toEqual([[], [], saved.database]);
  });

  it('has its commands sent once and in order by a client with the option store, if the program says so', async () => {
    const { loop, network, database, errors, marks, open } = await setUp(commit);
    network.isOnline = true;
    const handed: string[] = [];
    await open({
      store: 'acme',
      onUnassigned(commands) {
        handed.push(...commands.map(labelOf));
        return 'send';
      },
    });
    await loop.advance(30_000);
    expect([handed, marks(), database.save().stores['commands'], errors]).toEqual([queued, MARKS, {}, []]);
  });
});

describe('the storage that memoir 0.12 has written for many stores', () => {
  const STORES = 'stores-e1a2723';
  const keep = () => 'keep' as const;
  const leftIn = (database: Database) =>
    Object.values(database.save().stores['commands']!).map((one) => (one as { input: string }).input);

  it('shows a client only the rows and commands of its store', async () => {
    const { errors, open } = await setUp(STORES);
    for (let i = 0; i < 2; i++) {
      const globex = await open({ store: 'globex', onUnassigned: keep });
      const none = await open();
      const acme = await open({ store: 'acme', onUnassigned: keep });
      const loading = { value: [], isLoading: true };
      expect([globex.shown['lists'], globex.waiting()]).toEqual([loading, ['globex 1', 'globex 2']]);
      expect([none.shown['lists'], none.waiting()]).toEqual([loading, ['unnamed 1', 'unnamed 2']]);
      expect(acme.shown).toMatchObject({ lists: LISTS, cards: loaded([{ marks: ['acme 1', 'acme 2'] }]) });
      for (const { page } of [globex, none, acme]) await page.close();
    }
    expect(errors).toEqual([]);
  });

  it('has no command that names a store sent by a client without one', async () => {
    const { loop, network, database, sent, open } = await setUp(STORES);
    network.isOnline = true;
    await open();
    await loop.advance(30_000);
    expect([sent, leftIn(database).length]).toEqual([['unnamed 1', 'unnamed 2'], 4]);
  });

  it.each(Array.from({ length: 8 }, (_, i) => i))(
    'has its commands run once, before a new one, although pages are killed (seed %i)',
    async (seed) => {
      const { loop, network, database, routes, errors, marks, open } = await setUp(STORES, seed);
      const acme = { store: 'acme', onUnassigned: keep };
      for (let ms = seed; ms < 200; ms += 20) (await open(acme, ms)).kill();
      network.isOnline = true;
      const { client } = await open(acme, 0);
      await loop.run(() => void client.run('mark', 'new'));
      await loop.advance(30_000);
      const labels = ['acme 1', 'acme 2', 'new'];
      expect([marks(), [...routes], errors]).toEqual([labels, labels.map((one) => `${one} in acme`), []]);
      expect(leftIn(database).toSorted()).toEqual(['globex 1', 'globex 2', 'unnamed 1', 'unnamed 2']);
      expect(database.save().stores['rows']).toEqual({});
    },
  );

  it('gives the unassigned commands to the store whose tab decides first', async () => {
    const { loop, network, routes, open } = await setUp(STORES);
    const decisions: (() => void)[] = [];
    const onUnassigned = () => new Promise<'send'>((resolve) => decisions.push(() => resolve('send')));
    for (const store of ['acme', 'globex']) await open({ store, onUnassigned });
    expect(decisions).toHaveLength(2);
    for (const decide of decisions.toReversed()) {
      await loop.run(decide);
      await loop.advance(1000);
    }
    network.isOnline = true;
    await loop.advance(30_000);
    expect([...routes].filter((one) => one.startsWith('unnamed'))).toEqual([
      'unnamed 1 in globex',
      'unnamed 2 in globex',
    ]);
  });

  it('loses the unassigned commands only if the program discards them', async () => {
    const { database, errors, open } = await setUp(STORES);
    const error = new Error('no decision');
    await open({ store: 'acme', onUnassigned: () => Promise.reject(error) });
    expect([leftIn(database).length, errors]).toEqual([4, [error]]);
    await open({ store: 'acme', onUnassigned: () => 'discard' });
    expect(leftIn(database)).toEqual(['globex 1', 'globex 2']);
  });
});
