/**
 * The task server as three nodes behind Raft: consensus by hashicorp/raft in Go, state by memoir in Node.
 *
 * `npm run example:raft` builds it, runs a demo with three nodes on this machine, and stops them. It needs Go and two
 * Go packages. If one is missing, the error says how to install it on Debian.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { buildRaftd, Cluster, NAMES } from './cluster.js';

/** Linux gives ports from 32768 on to outgoing connections. */
const PORT = 18_100;

/** Runs the demo; `say` receives each line of output. */
async function runDemo(cluster: Cluster, say: (line: string) => void): Promise<void> {
  cluster.start(...NAMES);
  const first = await cluster.leader();
  say(`${first} is the leader`);
  const moves = { packed: ['sent'], sent: ['delivered'], delivered: [] };
  await cluster.ask(first, '/commands/define', { name: 'parcel', initial: 'packed', moves });
  const other = NAMES.find((name) => name !== first)!;
  const started = await cluster.ask(other, '/commands/start', { definition: 'parcel', title: 'a book' });
  say(`${other} redirected a command to the leader: ${JSON.stringify(started.body)}`);
  const { index } = started.body as unknown as { readonly index: number };
  const read = await cluster.ask(other, `/board/parcel?index=${index}`);
  say(`${other} has applied it, too: ${JSON.stringify(read.body['board'])}`);
  const rejected = await cluster.ask(other, '/commands/move', { id: 'parcel-1', to: 'delivered' });
  say(`a command was rejected: ${String(rejected.body['code'])}, ${String(rejected.body['message'])}`);

  say(`killing ${first}`);
  await cluster.kill(first);
  const second = await cluster.leader();
  const moved = await cluster.ask(second, '/commands/move', { id: 'parcel-1', to: 'sent' });
  say(`${second} is the new leader: ${JSON.stringify(moved.body)}`);
  cluster.start(first);
  const last = moved.body as unknown as { readonly index: number };
  await cluster.applied(last.index);
  for (const name of NAMES) {
    const { body } = await cluster.ask(name, `/status?index=${last.index}`);
    say(`${name} at entry ${last.index}: state hash ${String(body['hash'])}`);
  }
}

const dir = mkdtempSync(join(tmpdir(), 'raft-task-server-'));
const cluster = new Cluster(dir, buildRaftd(dir), PORT);
try {
  await runDemo(cluster, (line) => console.log(line));
} finally {
  await cluster.stop();
  rmSync(dir, { recursive: true, force: true });
}
process.exit(0);
