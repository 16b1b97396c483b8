import assert from 'node:assert/strict';

import { createStore, readSnapshot } from 'memoir';
import { replay } from 'memoir/replay';

import type { Order } from '../harness/launch.js';
import { collect, type Measured } from '../harness/measure.js';
import { commands, createBank, OPTIONS, prepareTraffic, type Traffic } from './bank.js';

interface ReplayOrder extends Order, Traffic {
  readonly part: 'commands' | 'fork';
}

/** Returns the time of some work in ms, and the bytes that it leaves on the heap. */
async function measured(work: () => Promise<unknown>): Promise<{ readonly ms: number; readonly bytes: number }> {
  collect();
  const { heapUsed } = process.memoryUsage();
  const begin = performance.now();
  await work();
  const ms = performance.now() - begin;
  collect();
  return { ms, bytes: process.memoryUsage().heapUsed - heapUsed };
}

/** Serves commands, and replays them if they are recorded. The replay includes the comparison of the final states. */
async function serveAndReplay(job: ReplayOrder): Promise<Measured> {
  const store = createBank(job.rows);
  const at = store.head;
  const { ms: served } = await measured(prepareTraffic(store, job));
  if (!job.record) return { figures: { served } };
  const onto = await store.fork({ at, keep: { batches: 1 } });
  const { ms: replayed, bytes } = await measured(async () => {
    const { verdict, counts } = await replay(store, { onto, commands });
    assert.deepEqual([verdict, counts.replayed], ['same', job.commands]);
  });
  store.close();
  return { figures: { served, replayed, bytes } };
}

/** Times a fork, and a copy through a snapshot, up to the first answer from the index. */
async function fork({ rows }: ReplayOrder): Promise<Measured> {
  const store = createBank(rows);
  const forked = await measured(async () => (await store.fork()).now().accounts.first('byOwner'));
  const copied = await measured(async () => {
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    return createStore({ ...OPTIONS, snapshot })
      .now()
      .accounts.first('byOwner');
  });
  return { figures: { forked: forked.ms, copied: copied.ms } };
}

const order = JSON.parse(process.argv[2]!) as ReplayOrder;
console.log(JSON.stringify(await (order.part === 'fork' ? fork(order) : serveAndReplay(order))));
process.exit(0);
