// `node analytics-process.mjs DIR COUNT` emits that many events of the shop, one in each batch. It kills itself when
// half of them are acknowledged, with more on their way to the disk.
import { events, projections, tables } from '../../../examples/shop-analytics.js';
import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { emitAll, shopEvents } from '../stores/shop-events.js';

const all = shopEvents(Number(process.argv[3]));
const log = fileLog({ dir: process.argv[2]! });
const store = await openStore({ tables, events, projections, log, retain: 'all' });
const queue = all.values();

async function write(): Promise<void> {
  for (const event of queue) {
    const { offset } = await store.transact((tx) => emitAll(tx, [event]));
    if (offset >= all.length / 2) process.kill(process.pid, 'SIGKILL');
  }
}

await Promise.all(Array.from({ length: 256 }, write));
