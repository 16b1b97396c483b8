// Hands a folder from one process to the next, after a close and after a kill. Prints the pauses in ms as JSON.
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';

import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import type { ServerCommand, ServerEvent } from './server.js';

const { rows, overlapMs } = JSON.parse(process.argv[2]!) as Order & { readonly overlapMs: number };
const dir = freshFolder();

function startServer() {
  const args = [JSON.stringify({ dir, rows })];
  const child = fork(join(import.meta.dirname, 'server.js'), args, { stdio: ['ignore', 'pipe', 'inherit', 'ipc'] });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  process.on('exit', () => child.kill('SIGKILL'));
  return {
    send: (command: ServerCommand) => child.send(command),
    async next(name: ServerEvent['name']): Promise<ServerEvent> {
      const line = await lines.next();
      const event = line.done === true ? undefined : (JSON.parse(line.value) as ServerEvent);
      if (event?.name !== name) throw new Error(`expected the event ${name}, got ${event?.name ?? 'an exit'}`);
      return event;
    },
  };
}

const figures: Record<string, number> = {};
let old = startServer();
await old.next('opened');
await old.next('first');
for (const end of ['close', 'kill'] as const) {
  const startMs = Number(process.hrtime.bigint()) / 1e6;
  const standby = startServer();
  const warm = await standby.next('warm');
  await setTimeout(overlapMs);
  old.send(end);
  const last = await old.next('last');
  const opened = await standby.next('opened');
  const first = await standby.next('first');
  // Writes are numbered by a sequence of the store, so a lost one would be numbered again.
  if (first.write <= last.write) throw new Error(`the acknowledged writes ${first.write} to ${last.write} are lost`);
  figures[end] = first.ms - last.ms;
  figures[`${end}Opened`] = opened.ms - last.ms;
  figures[`${end}Warming`] = warm.ms - startMs;
  old = standby;
}
old.send('verify');
await old.next('verified');
console.log(JSON.stringify({ figures }));
process.exit(0);
