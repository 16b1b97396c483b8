import { setTimeout } from 'node:timers/promises';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { collect } from '../harness/measure.js';
import { events, EVENTS_PER_BATCH, LATER_WRITES, payment, totals } from './workload.js';

const order = JSON.parse(process.argv[2]!) as Order;
const log = fileLog({ dir: freshFolder() });
const rebuild = order.part === 'online' ? 'online' : 'blocking';
const open = (version: number) =>
  openStore({
    events,
    projections: [totals(version)],
    log,
    rebuild,
    retain: 'all',
  });

let paid = 0;

async function pay(target: Awaited<ReturnType<typeof open>>, count: number): Promise<void> {
  await target.transact((tx) => {
    for (let i = paid; i < paid + count; i++) tx.emit('Paid', payment(i, order.rows));
  });
  paid += count;
}

async function fill(): Promise<void> {
  const previous = await open(1);
  for (let i = 0; i < 3 * order.rows; i += EVENTS_PER_BATCH) await pay(previous, EVENTS_PER_BATCH);
  await previous.saveSnapshot();
  await previous.close();
}

await fill();
collect();
const nextVersion = order.part === 'unchanged' ? 1 : 2;
const start = performance.now();
const store = await open(nextVersion);
const figures = { opening: performance.now() - start, longestWrite: 0, readable: 0 };
void store.waitForRebuilds().then(() => (figures.readable = performance.now() - start));
for (let left = LATER_WRITES; left > 0;) {
  // The wait is timed, too, so that a blocked event loop counts.
  const before = performance.now();
  await setTimeout(1);
  await pay(store, 1);
  figures.longestWrite = Math.max(figures.longestWrite, performance.now() - before);
  if (figures.readable > 0) left--;
}
const found = store.read((db) => [...db.totals.scan()].reduce((sum, { cents }) => sum + cents, 0));
await store.close();
if (found !== paid * nextVersion) throw new Error(`the totals are ${found} instead of ${paid * nextVersion}`);
console.log(JSON.stringify({ figures }));
