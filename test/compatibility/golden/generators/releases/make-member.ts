/**
 * Writes a folder `member-…`: the folders of Raft and of the node, for a cluster of one. Copy this file and `member.ts`
 * to `test/golden` of a checkout of the release, build its raftd, and run `npx tsx test/golden/make-member.ts FOLDER`.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';

import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

import { firstRelease, rowsOf } from './member.js';

const folder = resolve(process.argv[2]!);
mkdirSync(folder);
const [raft, store] = [join(folder, 'raft'), join(folder, 'store')];
const consensus = hashicorpRaft({ id: 'a', dir: raft, address: '127.0.0.1:17401', bootstrap: true });
const node = await openNode({ ...firstRelease, consensus, log: fileLog({ dir: store }) });
const patiently = { timeoutMs: 60_000 };

/** Adds two jobs, changes one, fires a timer, and has a command rejected. */
async function write(first: string, second: string, timers: number): Promise<void> {
  for (const id of [first, second]) await node.run('add', id, patiently);
  await node.run('disown', first, patiently);
  await assert.rejects(node.run('add', first, patiently));
  await node.run('remind', second, patiently);
  while ((await node.read((db) => db.counts.get('Due')?.count)) !== timers) await sleep(20);
}

await write('a', 'b', 1);
await node.consensus.compact(0); // takes a snapshot, and deletes no entry
const { snapshotIndex } = await node.consensus.status();
await write('c', 'd', 2);
const recorded = await node.read((db) => ({ lineage: node.store.lineage, rows: rowsOf(db), hash: node.stateHash() }));
assert.ok(snapshotIndex > 0 && snapshotIndex < node.appliedIndex);
await node.close();

writeFileSync(join(folder, 'recorded.json'), `${JSON.stringify(recorded)}\n`);
writeFileSync(join(raft, 'raft.db.gz'), gzipSync(readFileSync(join(raft, 'raft.db'))));
rmSync(join(raft, 'raft.db'));
// A lock names the process and the machine.
for (const file of readdirSync(store)) if (file.startsWith('lock')) rmSync(join(store, file));
