// Replaces the starter's main.ts in tests of the supervisor. It has no store. Files in the release's folder control it:
// `pause-<step>` and `fail-<step>` act while they exist, and `migrates` makes the data too new for other releases.
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { stopWithSupervisor, tellSupervisor, waitForTurn } from '../../../src/tools/lifecycle/supervisor-channel.js';

async function step(name: 'start' | 'warmUp' | 'takeOver'): Promise<void> {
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

const migrated = join(process.env['DATA_DIR']!, 'is-migrated');
if (existsSync('migrates')) writeFileSync(migrated, '');
else if (existsSync(migrated)) {
  await tellSupervisor({ kind: 'tooOld' });
  process.exit(1);
}
await step('takeOver');

const identity = JSON.stringify({ name: basename(process.cwd()), pid: process.pid });
const server = createServer((_request, response) => response.end(identity));
await once(server.listen(0, '127.0.0.1'), 'listening');
await tellSupervisor({ kind: 'listening', port: (server.address() as AddressInfo).port });
