/**
 * Writes and reads a store, runs a full garbage collection, and repeats this. Run it with the flags of
 * test/integration/platform/v8-hidden-classes.test.ts, so that V8 prints which compiled code it drops.
 */
import * as t from 'io-ts';

import { createStore, table } from '../../../src/entries/index.js';

const Task = t.strict({ id: t.string, status: t.string, priority: t.number });
const tasks = table(Task, { primaryKey: 'id', indexes: { byStatus: ['status'], byPriority: ['priority'] } });
const store = createStore({ tables: { tasks } });
store.changes().subscribe(() => {});
store.transact((tx) => {
  for (let i = 0; i < 2000; i++) tx.tasks.insert({ id: `t${i}`, status: `s${i % 5}`, priority: i });
});

/** Has no instances after a collection, so that V8 drops the code that reads them. */
class ShortLived {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }
}

function sumShortLived(list: readonly ShortLived[]): number {
  let all = 0;
  for (const { value } of list) all += value;
  return all;
}

let sum = 0;

function round(): void {
  const list = Array.from({ length: 1000 }, (_, i) => new ShortLived(i));
  for (let i = 0; i < 20_000; i++) {
    const id = `t${i % 2000}`;
    sum += sumShortLived(list);
    store.transact((tx) => tx.tasks.update(id, { priority: (i * 7) % 1000 }));
    sum += store.read(({ tasks: reader }) => reader.get(id)!.priority);
    for (const row of store.now().tasks.scan('byPriority', { gte: [i % 1000], limit: 3 })) sum += row.priority;
  }
}

for (let i = 0; i < 3; i++) {
  round();
  console.log('== collection');
  globalThis.gc!();
  globalThis.gc!();
}
console.log(`== ${sum > 0}`);
