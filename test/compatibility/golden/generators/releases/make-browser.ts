/**
 * Saves what the client of a release stores, with the server of that release and a simulated browser.
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-browser.ts CHECKOUT FILE
 */
import { existsSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

import { TestRandom } from '../../../../support/random/test-random.js';
import { BroadcastChannels } from '../../../../support/tabs/browser/broadcast-channels.js';
import { Database } from '../../../../support/tabs/browser/database.js';
import { Network } from '../../../../support/tabs/browser/network.js';
import { Page } from '../../../../support/tabs/browser/page.js';
import { WebLocks } from '../../../../support/tabs/browser/web-locks.js';
import { EventLoop } from '../../../../support/tabs/event-loop.js';
import { bundle, loader, type ClientLibrary, type ServerLibrary } from '../../../../support/tabs/libraries.js';
import { Realm } from '../../../../support/tabs/realm.js';
import { openTab, startServer, type SavedBrowser } from './browser.js';

const [checkout, file] = process.argv.slice(2) as [string, string];

// 0.3 has its entries in `src`, and its commands in the entry `fsm`.
const hasEntries = existsSync(resolve(checkout, 'src/entries'));
const script = bundle(
  `export { connect } from './client.js';
    export { commandOn } from './${hasEntries ? 'commands' : 'fsm'}.js';
    export { createStore, table } from './index.js';
    export { queryOn } from './query.js';
    export { serve, sessionTables } from './server.js';`,
  resolve(checkout, hasEntries ? 'src/entries' : 'src'),
);
const loadClient = loader<ClientLibrary>(script);

const loop = new EventLoop(new TestRandom(1));
const { handler } = startServer(loader<ServerLibrary>(script)(new Realm(loop).globals()));
const requests: unknown[] = [];
const network: Network = new Network(loop, async (request) => {
  const body = await request.clone().text();
  if (body.includes('"unanswered"')) {
    network.isOnline = false;
    network.cutAll();
  }
  const response = await handler(new Request(request, { signal: null }));
  if (request.url.endsWith('/commands') && response.ok) requests.push(JSON.parse(body));
  return response;
});
const database = new Database(loop);
const shared = { database, locks: new WebLocks(), channels: new BroadcastChannels() };
const browser = { ...shared, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };

async function open() {
  const page = new Page(browser);
  const { client } = openTab(loadClient(page.globals()), { onError: console.error });
  await loop.advance(1000);
  return { page, client };
}

async function act(action: () => Promise<unknown>): Promise<void> {
  await loop.run(() => void action().catch(console.error));
  await loop.advance(1000);
}

const first = await open();
await act(() => first.client.run('mark', 'confirmed'));
await act(() => first.client.run('mark', 'unanswered'));
const second = await open();
await act(() => second.client.run('mark', 'a'));
await act(() => first.client.run('mark', 'b'));
await act(() => second.client.run('mark', 'c'));
// 0.3 has no undo.
if (typeof second.client.undo === 'function') {
  await act(() => second.client.run('mark', 'undone'));
  await act(() => second.client.undo());
}
for (const { page } of [first, second]) page.kill();

writeFileSync(file, JSON.stringify({ database: database.save(), requests } satisfies SavedBrowser));
