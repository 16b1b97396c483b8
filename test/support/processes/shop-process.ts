// `node shop-process URL RELEASE COUNT` runs a release until SIGTERM. As the writer, it continues a log that
// began with COUNT events. Each transaction adds one event and one user, and is reported as `have USER`.
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { MemoirError, messageOf, openStore } from 'memoir';
import { postgresLog } from 'memoir/log/postgres';

import { events, tables } from '../../../examples/shop-analytics.js';
import { emitAll, shopEvents } from '../stores/shop-events.js';
import { LIVE_EVENTS, releases, type Release } from '../stores/shop-releases.js';

const [connectionString, release, count] = process.argv.slice(2) as [string, Release, string];
const live = shopEvents(Number(count) + LIVE_EVENTS).slice(Number(count));
const say = (line: string): void => void writeSync(1, `${line}\n`);
const ending = new AbortController();
process.on('SIGTERM', () => ending.abort());

const store = await openStore({
  tables,
  events,
  projections: releases[release],
  log: postgresLog({ connectionString, name: 'shop' }),
  onError: (error) => say(`error ${messageOf(error)}`),
});
say('open');
await Promise.all(Array.from({ length: 4 }, runClient));
await store.close();

async function runClient(): Promise<void> {
  while (!ending.signal.aborted) {
    try {
      let id = 0;
      await store.transact((tx) => {
        id = tx.users.size + 1;
        tx.users.insert({ id, email: `${id}@example.org` });
        emitAll(tx, live.slice(id - 1, id));
      });
      say(`have ${id}`);
    } catch (error) {
      if (!(error instanceof MemoirError) || error.code !== 'LogRefused') throw error;
    }
    await sleep(50);
  }
}
