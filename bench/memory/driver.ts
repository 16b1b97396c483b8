import { createStore, table } from 'memoir';

import type { Order } from '../harness/launch.js';
import { bytesInUse } from '../harness/measure.js';
import { randomFrom } from '../peers/random.js';
import { PRIORITIES } from '../peers/rows.js';
import { idOf } from '../tasks/rows.js';
import { INDEXES, insertAll, Task, tasksTable, type TaskStore } from '../tasks/store.js';

/** Keeps the measured stores reachable. */
const stores: TaskStore[] = [];

/** The memory of a row in a store without history. */
function bytesPerRow(rows: number, indexes: Partial<typeof INDEXES>): number {
  const before = bytesInUse();
  const tasks = table(Task, { primaryKey: 'id', indexes: indexes as typeof INDEXES });
  const store = createStore({ tables: { tasks }, keep: { batches: 0 } });
  stores.push(store);
  insertAll(store, rows, Object.keys(indexes));
  return (bytesInUse() - before) / rows;
}

/** The memory of a retained update of an indexed field: the row, its batch, and its entries in the history. */
function bytesPerUpdate(rows: number): number {
  const store = createStore({ tables: { tasks: tasksTable() }, keep: 'all' });
  stores.push(store);
  insertAll(store, rows);
  const random = randomFrom(7);
  const before = bytesInUse();
  for (let i = 0; i < rows; i++) {
    const id = idOf(random() % rows);
    store.transact(
      (tx) => void tx.tasks.update(id, ({ priority, ...row }) => ({ ...row, priority: (priority + 1) % PRIORITIES })),
    );
  }
  return (bytesInUse() - before) / rows;
}

function measure({ rows }: Order): Record<string, number> {
  bytesPerRow(1000, INDEXES); // allocates what all stores share
  const row = bytesPerRow(rows, {});
  const index = (bytesPerRow(rows, INDEXES) - row) / Object.keys(INDEXES).length;
  return { row, index, update: bytesPerUpdate(rows) };
}

console.log(JSON.stringify({ figures: measure(JSON.parse(process.argv[2]!) as Order) }));
process.exit(0);
