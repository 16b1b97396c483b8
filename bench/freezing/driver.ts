// Times small transactions and reads in production mode, and prints operations per second as JSON.
import { createStore } from 'memoir';

import { EDITION } from '../harness/edition.js';
import type { Order } from '../harness/launch.js';
import { collectYoung, settle, sink, Stopwatch } from '../harness/measure.js';
import { warmUp, type Times } from '../harness/warm-up.js';
import { PRIORITIES } from '../peers/rows.js';
import { median } from '../peers/statistics.js';
import { rowOf } from '../tasks/rows.js';
import { readIndexes, tasksTable, type TaskStore } from '../tasks/store.js';

const PASSES = 5;
/** Reads are repeated, because one pass over the rows is too short to time. */
const READS_PER_ROW = 10;

const { rows: count, freezeRows } = JSON.parse(process.argv[2]!) as Order & { readonly freezeRows: boolean };
const rows = Array.from({ length: count }, (_, i) => rowOf(i));
const ids = rows.map(({ id }) => id).sort();
const tables = { tasks: tasksTable() };

/** Each returns its number of operations. They run in this order, on one store. */
const WORKLOADS: Readonly<Record<string, (store: TaskStore) => number>> = {
  insert(store) {
    for (const row of rows) store.transact((tx) => tx.tasks.insert(row));
    readIndexes(store);
    return count;
  },
  update(store) {
    for (const id of ids)
      store.transact((tx) => tx.tasks.update(id, { priority: (tx.tasks.getOrThrow(id).priority + 1) % PRIORITIES }));
    readIndexes(store);
    return count;
  },
  get(store) {
    store.read(({ tasks }) => {
      for (let i = 0; i < READS_PER_ROW; i++) for (const id of ids) sink.sum += tasks.getOrThrow(id).tags.length;
    });
    return count * READS_PER_ROW;
  },
  scan(store) {
    store.read(({ tasks }) => {
      for (let i = 0; i < READS_PER_ROW; i++) for (const { tags } of tasks.scan()) sink.sum += tags.length;
    });
    return count * READS_PER_ROW;
  },
};

let store: TaskStore | undefined;

/** Returns the milliseconds per operation of each workload. */
async function pass(): Promise<Times> {
  const previous = store;
  store = createStore({ edition: EDITION, tables, mode: 'production', freezeRows });
  previous?.close();
  await settle();
  const times: Record<string, number> = {};
  for (const [name, run] of Object.entries(WORKLOADS)) {
    collectYoung();
    const watch = new Stopwatch().start();
    const operations = run(store);
    times[name] = watch.stop() / operations;
  }
  if (store.read(({ tasks }) => Object.isFrozen(tasks.first())) !== freezeRows)
    throw new Error(`the rows do not agree with freezeRows: ${freezeRows}`);
  return times;
}

await warmUp(pass);
const passes: Times[] = [];
while (passes.length < PASSES) passes.push(await pass());
const rates = Object.keys(WORKLOADS).map((name) => [name, 1000 / median(passes.map((times) => times[name]!))] as const);
console.log(JSON.stringify({ figures: Object.fromEntries(rates) }));
process.exit(0);
