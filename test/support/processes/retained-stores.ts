// Reads from some stores, lets them close, and prints how many are still in memory. Needs --expose-gc and a folder.
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';

import { table } from '../../../src/entries/index.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const teams = await openStores({ tables, logs: fileLogs({ dir: process.argv[2]! }), idleMs: 0 });
const rows: WeakRef<object>[] = [];
for (const id of ['a', 'b', 'c', 'd']) {
  await teams.create(id);
  await teams.use(id, async (store) => {
    await store.transact((tx) => tx.notes.insert({ id }));
    rows.push(new WeakRef(store.now().notes.getOrThrow(id)));
  });
}
// Code that stores share may remember the first or the last one that it has worked on.
const retained = () => rows.slice(1, -1).filter((row) => row.deref() !== undefined).length;
for (let left = 10; left > 0 && retained() > 0; left--) {
  await sleep(200);
  globalThis.gc!();
}
console.log(retained());
await teams.close();
