/**
 * Writes `killed-cluster-…`: the folders of three members on real Raft, whose processes got SIGKILL under load.
 * Copy this folder to the same place in a checkout of the release, build its raftd, and run there:
 *
 *     npx tsx test/compatibility/golden/generators/releases/make-killed-cluster.ts FOLDER
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';

import { RemoteNode } from '../../../../package/cluster/remote-node.js';
import { MEMBERS, type Acknowledged, type MemberId, type Recorded } from './killed-cluster.js';
import type { Calls } from './make-killed-member.js';

const CENTURY_MS = 100 * 365 * 86_400_000;
/** Long enough for the leader to propose a subscription's position, and the digests of its entries. */
const SETTLE_MS = 2500;
const WRITERS = 12;
const WRITES_UNDER_LOAD = 120;

const folder = resolve(process.argv[2]!);
mkdirSync(folder);
process.env['NODE_OPTIONS'] = '--import tsx';
const nodes = new Map<MemberId, RemoteNode<Calls>>();
const acknowledged: Acknowledged[] = [];
const unanswered = new Set<string>();
let sent = 0;

const stopAll = (ending: 'SIGTERM' | 'a crash') => Promise.all([...nodes.values()].map((node) => node.stop(ending)));

async function startAll(release: number): Promise<void> {
  const program = join(import.meta.dirname, 'make-killed-member.ts');
  for (const id of MEMBERS)
    nodes.set(id, new RemoteNode<Calls>(program, { id, dir: join(folder, id), release }, console.error));
  await Promise.all([...nodes.values()].map(({ opened }) => opened));
}

/** Adds a job through each member in turn. Every second call has an id. */
async function add(job: string): Promise<Acknowledged> {
  const node = nodes.get(MEMBERS[++sent % MEMBERS.length]!)!;
  const callId = sent % 2 === 0 ? `call of ${job}` : undefined;
  unanswered.add(job);
  const answer = { ...(await node.call('add', job, callId)), ...(callId && { callId }) };
  unanswered.delete(job);
  acknowledged.push(answer);
  return answer;
}

/** Adds four jobs, and lets a timer fire. */
async function write(phase: string): Promise<void> {
  for (let i = 1; i <= 4; i++) await add(`${phase} ${i}`);
  const node = nodes.get('a')!;
  await node.call('remind', `${phase} timer`, 0);
  while (!(await node.call('hasFired', `${phase} timer`))) await sleep(20);
}

/** Kills all members with their raftd, while the other writers wait for answers. */
async function killUnderLoad(): Promise<void> {
  const enough = acknowledged.length + WRITES_UNDER_LOAD;
  async function keepWriting(writer: number): Promise<void> {
    for (let i = 1; acknowledged.length < enough; i++) await add(`load ${writer}.${i}`);
  }
  const writers = Array.from({ length: WRITERS }, (_, writer) => keepWriting(writer));
  const ended = Promise.allSettled(writers);
  await Promise.race(writers);
  await stopAll('a crash');
  await ended;
}

async function fillAndKill(): Promise<Recorded> {
  await startAll(1);
  await write('first');
  await stopAll('SIGTERM');
  await startAll(2);
  for (const node of nodes.values()) await node.call('subscribeUntil', 'tail 2');
  await write('second');
  const cluster = await nodes.get('a')!.call('describe');
  const leader = nodes.get(cluster.leader)!;
  await leader.call('remind', 'stored century', CENTURY_MS);
  for (const node of nodes.values()) await node.call('saveRaftSnapshot');

  // The folders end at different batches, and the leader's is the shortest.
  for (const id of [cluster.leader, ...MEMBERS.filter((one) => one !== cluster.leader)]) {
    await add(`before the stall of ${id}`);
    await sleep(SETTLE_MS);
    await nodes.get(id)!.call('stall');
  }
  await write('tail');
  const { value, offset } = await leader.call('add', 'tail undone');
  const rejectedCallId = 'tail rejected';
  await assert.rejects(leader.call('expectAbsent', value.id, rejectedCallId), { code: 'Taken' });
  const undone = { id: value.id, offset: await leader.call('undo', offset, value.id) };
  await leader.call('remind', 'tail century', CENTURY_MS);
  await sleep(SETTLE_MS);
  await leader.call('remind', 'tail minute', 60_000);
  await killUnderLoad();

  const timers = {
    fired: ['first timer', 'second timer', 'tail timer'],
    dueAfterKill: ['tail minute'],
    waiting: ['stored century', 'tail century'],
  };
  const brokerOffset = acknowledged.find((one) => one.value.id === 'tail 2')!.offset;
  return { ...cluster, undone, rejectedCallId, timers, brokerOffset, unanswered: [...unanswered], acknowledged };
}

const recorded = await fillAndKill().finally(() => stopAll('a crash'));
assert.ok(recorded.unanswered.length > 0);
writeFileSync(join(folder, 'recorded.json'), `${JSON.stringify(recorded)}\n`);
for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
  const file = join(folder, path);
  // Raft's log and the open segment consist mostly of free space, and snapshots mostly of their schema.
  const isCompressed = /(raft\.db|\.log|\.avro|state\.bin)$/.test(path);
  if (isCompressed) writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)));
  // A lock names the process and the machine.
  if (isCompressed || /lock-\d+$/.test(path)) rmSync(file);
}
