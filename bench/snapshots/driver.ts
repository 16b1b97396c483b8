// Updates the rows of a folder as fast as possible, and prints the rate and the log's longest tail as JSON.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { PRIORITIES } from '../peers/rows.js';
import { rowOf } from '../tasks/rows.js';
import { readIndexes, tasksTable } from '../tasks/store.js';

interface SnapshotsOrder extends Order {
  readonly inFlight: number;
  readonly rowsPerTransaction: number;
  readonly hasSnapshots: boolean;
}

const UPDATES_PER_ROW = 2;
const INSERTS_PER_TRANSACTION = 1000;
/** The folder is listed after this many updates. */
const LOOK_EVERY = 1000;

const { rows, inFlight, rowsPerTransaction, hasSnapshots } = JSON.parse(process.argv[2]!) as SnapshotsOrder;
const dir = freshFolder();
const log = fileLog({ dir, ...(!hasSnapshots && { snapshotEvery: { batches: Number.MAX_SAFE_INTEGER } }) });
const store = await openStore({ tables: { tasks: tasksTable() }, log });

const snapshotNames = (): string[] => readdirSync(dir).filter((name) => /^snapshot-\d+\.avro$/.test(name));
const newestSnapshot = (): number => Math.max(...snapshotNames().map((name) => Number(/\d+/.exec(name)![0])));

const ids: string[] = [];
while (ids.length < rows)
  await store.transact((tx) => {
    for (let i = 0; i < INSERTS_PER_TRANSACTION; i++) ids.push(tx.tasks.insert(rowOf(ids.length)).id);
  });
// A snapshot includes the newest batch, so that one is small.
await store.transact((tx) => tx.tasks.update(ids[0]!, { priority: PRIORITIES }));
await store.saveSnapshot();
readIndexes(store);

const snapshotBytes = statSync(join(dir, snapshotNames().sort().at(-1)!)).size;
const before = { head: store.head, bytes: store.stats().writes.bytes };
const snapshots = new Set([newestSnapshot()]);
let [updates, longestTail, longestWaitMs] = [0, 0, 0];

async function write(): Promise<void> {
  while (updates < UPDATES_PER_ROW * rows) {
    if (updates % LOOK_EVERY === 0) {
      const newest = newestSnapshot();
      snapshots.add(newest);
      longestTail = Math.max(longestTail, store.head - newest);
    }
    updates += rowsPerTransaction;
    const end = updates;
    const start = performance.now();
    await store.transact((tx) => {
      for (let i = end - rowsPerTransaction; i < end; i++)
        tx.tasks.update(ids[i % rows]!, (task) => ({ ...task, priority: (task.priority + 1) % PRIORITIES }));
    });
    longestWaitMs = Math.max(longestWaitMs, performance.now() - start);
  }
}

const start = performance.now();
await Promise.all(Array.from({ length: inFlight }, write));
readIndexes(store);
const perSecond = (1000 * updates) / (performance.now() - start);
const batchBytes = (store.stats().writes.bytes - before.bytes) / (store.head - before.head);
const tail = (longestTail * batchBytes) / snapshotBytes;
console.log(JSON.stringify({ figures: { perSecond, tail, longestWaitMs, snapshots: snapshots.size - 1 } }));
process.exit(0);
