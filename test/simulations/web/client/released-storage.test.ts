import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  openTab,
  startServer,
  type SavedBrowser,
  type TabOptions,
} from '../../../golden/generators/releases/browser.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { root } from '../../../support/repository/repository.js';
import { BroadcastChannels } from '../../../support/tabs/browser/broadcast-channels.js';
import { Database } from '../../../support/tabs/browser/database.js';
import { Network, ORIGIN } from '../../../support/tabs/browser/network.js';
import { Page } from '../../../support/tabs/browser/page.js';
import { WebLocks } from '../../../support/tabs/browser/web-locks.js';
import { EventLoop } from '../../../support/tabs/event-loop.js';
import { loadClient, loadServer } from '../../../support/tabs/libraries.js';
import { Realm } from '../../../support/tabs/realm.js';

/** An offline browser with the storage of a release, and a server that has run what that release had sent. */
async function setUp(commit: string) {
  const saved = JSON.parse(readFileSync(join(root, `test/golden/browser-${commit}.json`), 'utf8')) as SavedBrowser;
  const loop = new EventLoop(new TestRandom(2));
  const { store, handler } = startServer(loadServer({ ...new Realm(loop).globals(), fetch: undefined }));
  const headers = { 'content-type': 'application/json' };
  for (const body of saved.requests) {
    void handler(new Request(`${ORIGIN}/commands`, { method: 'POST', headers, body: JSON.stringify(body) }));
    await loop.run(() => undefined);
    await loop.advance(30_000);
  }
  const marks = () => store.now().cards.get('card')!.marks;
  expect(marks()).toEqual(['confirmed', 'unanswered']);

  const sent: string[] = [];
  const network = new Network(loop, async (request) => {
    const { commands = [] } = (await request.clone().json()) as { commands?: { name: string; input: unknown }[] };
    sent.push(...commands.map(labelOf));
    return handler(request);
  });
  network.isOnline = false;
  const database = new Database(loop, saved.database);
  const shared = { database, locks: new WebLocks(), channels: new BroadcastChannels() };
  const browser = { ...shared, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };
  const errors: unknown[] = [];

  async function open(options: Omit<TabOptions, 'onError'> = {}) {
    const page = new Page(browser);
    // A client with the option `store` has a database of its own.
    const other = new Database(loop);
    const indexedDB = {
      databases: () => Promise.resolve([saved.database]),
      open: (name: string, version: number) =>
        (name === saved.database.name ? database : other).factoryFor(page.realm).open(name, version),
    };
    const tab = openTab(loadClient({ ...page.globals(), indexedDB }), {
      ...options,
      onError: (one) => errors.push(one),
    });
    await loop.advance(1000);
    return { ...tab, page, waiting: () => tab.client.status.waiting.map(labelOf) };
  }
  return { saved, loop, network, database, sent, errors, marks, open };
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
])('the storage that memoir $release has written', ({ release, commit, queued }) => {
  it('shows its rows and results offline, with its commands on top', async () => {
    const { errors, open } = await setUp(commit);
    // An undo has no effect before the server has run it.
    const cards = loaded([{ id: 'card', marks: ['confirmed', ...queued.filter((one) => one !== 'memoir.undo')] }]);
    // 0.3 has stored no digest of its tables, so nothing tells that a result of the server still fits.
    const count = release === '0.3' ? { value: { count: 2 }, isLoading: true } : loaded({ count: 2 });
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
    expect(errors).toMatchObject([{ reason: 'CommandsHeld', path: 'store' }]);
    expect([waiting(), sent, database.save()]).toEqual([[], [], saved.database]);
  });
});
