// Two workers of `node:cluster` each serve an inspector. Prints how many ports they have, and what they answer.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { get } from 'node:http';

import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { inspector, serveInspector } from 'memoir/inspector';

/** Each request has a new connection, which a shared port would give to the next worker. */
const statusOf = (url: string) =>
  new Promise((resolve) => get(url, { agent: false }, (response) => resolve(response.resume().statusCode)));

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()];
  const urls = (await Promise.all(workers.map((worker) => once(worker, 'message')))).map(([url]) => String(url));
  const statuses = new Set();
  for (const url of urls) for (let i = 0; i < 4; i++) statuses.add(await statusOf(url));
  console.log(JSON.stringify({ ports: new Set(urls.map((url) => new URL(url).port)).size, statuses: [...statuses] }));
  for (const worker of workers) worker.process.kill();
} else {
  const tasks = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  process.send!((await serveInspector(inspector(createStore({ tables: { tasks } })))).url);
}
