/**
 * Saves what a client of 0.12 without the option `store` stores, if its server has many stores.
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-browser-stores.ts CHECKOUT FILE
 */
import { writeFileSync } from 'node:fs';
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

const script = bundle(
  `export { connect } from './client.js';
    export { commandOn } from './commands.js';
    export { createStore, table } from './index.js';
    export { queryOn } from './query.js';
    export { serve, sessionTables } from './server.js';`,
  resolve(checkout, 'src/entries'),
);
const loop = new EventLoop(new TestRandom(1));
const { handler } = startServer(loader<ServerLibrary>(script)(new Realm(loop).globals()));

/** The store that the user has selected. Without one, the server does not answer. No command gets an answer. */
let selected: string | undefined;
const network = new Network(loop, async (request) => {
  if (selected === undefined || request.url.endsWith('/commands')) return new Promise(() => {});
  const response = await handler(request);
  response.headers.set('memoir-store', selected);
  return response;
});
const database = new Database(loop);
const shared = { database, locks: new WebLocks(), channels: new BroadcastChannels() };
const browser = { ...shared, loop, network, clock: { offset: 0 }, suspendsInTransactions: false };

for (const store of ['globex', 'acme', undefined]) {
  selected = store;
  const page = new Page(browser);
  const { client } = openTab(loader<ClientLibrary>(script)(page.globals()), { onError() {} });
  await loop.advance(1000);
  for (const number of [1, 2]) await loop.run(() => void client.run('mark', `${store ?? 'unnamed'} ${number}`));
  await loop.advance(500);
  page.kill();
}

writeFileSync(file, JSON.stringify({ database: database.save(), requests: [] } satisfies SavedBrowser));
