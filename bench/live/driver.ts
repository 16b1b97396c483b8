import { createStore } from 'memoir';

import { collect, Stopwatch, type Measured } from '../harness/measure.js';
import type { Order } from '../harness/launch.js';
import { median } from '../peers/statistics.js';
import { STATUSES } from '../peers/rows.js';
import { insertAll, tasksTable, type TaskStore } from '../tasks/store.js';

interface LiveOrder extends Order {
  /** Live queries of other rows than the one that is written. */
  readonly others: number;
  /** Live queries with ten rows, one of which is written. */
  readonly affected: number;
  /** Measurements, each of which is a number of writes. */
  readonly repeats: number;
}

/** Writes per measurement, unless they affect live queries. */
const WRITES = 100;

/** Times a write to a store with live queries, and checks that they are notified of it. */
function write(order: LiveOrder): Measured {
  const { rows, others, affected, repeats } = order;
  const store = createStore({
    tables: { tasks: tasksTable() },
    keep: { batches: 100_000 },
  });
  insertAll(store, rows);
  let results = 0;
  // Rows have priorities below 1,000. The row that is written gets others that no query reads.
  for (let i = 0; i < others; i++)
    store.live((db) => [...db.tasks.scan('byPriority', { gte: [i], lt: [i + 1] })]).subscribe();
  const ten = { prefix: [STATUSES[1]], limit: 10 } as const;
  for (let i = 0; i < affected; i++) store.live((db) => [...db.tasks.scan('byStatus', ten)]).subscribe(() => results++);
  const { id } = store.read((db) => db.tasks.first('byStatus', ten))!;
  const size = affected === 0 ? WRITES : 1;
  writeTo(store, id, Math.ceil(repeats / 2), size, 1_000_000);
  results = 0;
  collect();
  const times = writeTo(store, id, repeats, size, 2_000_000);
  const writes = repeats * size;
  if (results !== affected * writes) throw new Error(`${writes} writes led to ${results} results`);
  return { figures: { ns: median(times) } };
}

/** Gives a row new priorities, from `first` on. Returns the nanoseconds per write of each repetition. */
function writeTo(store: TaskStore, id: string, repeats: number, size: number, first: number): readonly number[] {
  const watch = new Stopwatch();
  return Array.from({ length: repeats }, (_, i) => {
    watch.start();
    for (let k = 0; k < size; k++) store.transact((tx) => tx.tasks.update(id, { priority: first + i * size + k }));
    return (watch.stop() * 1e6) / size;
  });
}

console.log(JSON.stringify(write(JSON.parse(process.argv[2]!) as LiveOrder)));
process.exit(0);
