/** Three state machines behind hashicorp/raft. The leader takes a command and stops, and another takes the next. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { hashicorpRaft } from 'memoir/raft';

import { createTaskMachine } from './machine.js';

const root = mkdtempSync(join(tmpdir(), 'memoir-raft-'));
const bootstrap = { a: '127.0.0.1:7401', b: '127.0.0.1:7402', c: '127.0.0.1:7403' };
const leaders = new Set<string>();

const nodes = await Promise.all(
  Object.entries(bootstrap).map(async ([id, address]) => {
    const machine = createTaskMachine();
    const raft = await hashicorpRaft({ id, address, bootstrap, dir: join(root, id), onLog: () => undefined }).start({
      apply: (entries) => Promise.resolve(void machine.applyBatch(entries)),
      snapshot: () => Promise.resolve(machine.snapshot()),
      restore: (source) => machine.restore(source),
      respond: (request) => Promise.resolve(request),
      onLeader: (leader) => void (leader === id ? leaders.add(id) : leaders.delete(id)),
      onFailure: console.error,
    });
    return { machine, raft };
  }),
);

for (const name of ['review', 'release']) {
  while (leaders.size === 0) await sleep(20);
  const { machine, raft } = nodes.find((node) => leaders.has(node.raft.id))!;
  const index = await raft.propose(machine.encode('define', { name, initial: 'open', moves: { open: [] } }));
  console.log(`${raft.id} has committed entry ${index}; the hash of its state is ${machine.stateHash()}`);
  await raft.close();
  leaders.delete(raft.id);
}
await Promise.all(nodes.map(({ raft }) => raft.close()));
rmSync(root, { recursive: true });
