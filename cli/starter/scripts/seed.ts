import { openApp } from '../app.ts';
import { developmentConfig } from '../config.ts';
import { exitIfInUse } from './development-store.ts';

const tasks = [
  { id: 't1', owner: 'ada', title: 'Try memoir', done: false },
  { id: 't2', owner: 'bob', title: 'Add a table', done: false },
];

const config = developmentConfig();
await exitIfInUse(config.dir);
const { store, handler } = await openApp(config);
try {
  // `id` makes a second run do nothing.
  // `input` makes a run with different tasks fail instead of being skipped: reset first.
  await store.transact((tx) => tasks.forEach((task) => tx.tasks.put(task)), { id: 'seed', input: tasks });
  console.log(`The development store has ${store.now().tasks.size} tasks.`);
} finally {
  handler.close();
  await store.close();
}
