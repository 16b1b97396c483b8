// Replaces the starter's main.ts in tests of the supervisor. It has no store. Files in the release's folder control it:
// `pause-<step>` and `fail-<step>` act while they exist, and `migrates` makes the data too new for other releases.
// `block-<step>` blocks the event loop. `rewrites` stands for a running erasure, and `cools` for its effect on a
// standby. With `fails-orders`, /order answers 503 in the drain.
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import {
  answerPings,
  stopWithSupervisor,
  tellSupervisor,
  waitForTurn,
} from '../../../src/tools/lifecycle/supervisor-channel.js';

function block(name: string): void {
  if (existsSync(`block-${name}`)) console.error('blocked');
  while (existsSync(`block-${name}`)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
}

async function step(name: 'start' | 'warmUp' | 'reload' | 'takeOver'): Promise<void> {
  block(name);
  if (existsSync(`pause-${name}`)) console.error('paused');
  while (existsSync(`pause-${name}`)) await sleep(10);
  if (existsSync(`fail-${name}`)) process.exit(1);
}

if (existsSync('ignores-SIGTERM')) process.on('SIGTERM', () => console.error('ignored SIGTERM'));
console.error('server:', ...process.execArgv, process.env['MAIL_KEY']);
stopWithSupervisor();
await step('start');
await waitForTurn();
await step('warmUp');
await tellSupervisor({ kind: 'warm' });
if (existsSync('pause-reload')) {
  while (!existsSync('cools')) await sleep(10);
  await tellSupervisor({ kind: 'notWarm', reason: 'the log was erased' });
  await step('reload');
  await tellSupervisor({ kind: 'warm' });
}

const migrated = join(process.env['DATA_DIR']!, 'is-migrated');
if (existsSync('migrates')) writeFileSync(migrated, '');
else if (existsSync(migrated)) {
  await tellSupervisor({ kind: 'tooOld' });
  process.exit(1);
}
await step('takeOver');

const identity = JSON.stringify({ name: basename(process.cwd()), pid: process.pid });
const server = createServer((request, response) => {
  if (request.url === '/block') block('request');
  if (request.url !== '/order' || !existsSync('fails-orders')) return void response.end(identity);
  console.error('ordered');
  process.on('message', (message) => message === 'drain' && response.writeHead(503).end());
});
answerPings(() => existsSync('rewrites'));
await once(server.listen(0, '127.0.0.1'), 'listening');
const { port } = server.address() as AddressInfo;
await tellSupervisor({ kind: 'listening', port, lineage: undefined, isDownloaded: false });
