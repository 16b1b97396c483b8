// One of three nodes on raftd. They write without a pause while a deploy changes the projection.
import { once } from 'node:events';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';

import * as t from 'io-ts';

import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

import { events, EVENTS_PER_BATCH, LATER_WRITES, payment, totals } from './workload.js';

export interface NodeOrder {
  readonly id: string;
  readonly dir: string;
  readonly binary: string;
  readonly bootstrap: Readonly<Record<string, string>>;
  readonly rows: number;
}

/** Times in ms. */
export type Phase = Readonly<Record<'longestBlock' | 'longestWrite' | 'duration', number>>;

export interface NodeFigures {
  readonly isLeader: boolean;
  readonly activation: Phase;
  readonly rebuild: Phase;
}

const { id, dir, binary, bootstrap, rows } = JSON.parse(process.argv[2]!) as NodeOrder;
const pay = commandOn({}, events)(t.number, (tx, count) => {
  for (let i = 0; i < count; i++) tx.emit('Paid', payment(tx.nextId('payments'), rows));
});
const open = (release: number) =>
  openNode({
    release,
    tables: {},
    events,
    commands: { pay },
    projections: [totals(release)],
    rebuild: 'online',
    log: fileLog({ dir: join(dir, 'state') }),
    consensus: hashicorpRaft({
      id,
      dir: join(dir, 'raft'),
      address: bootstrap[id]!,
      bootstrap,
      binary,
      onLog: () => {},
    }),
  });

/** Resolves when all nodes have come this far. */
async function together(figures: object = {}): Promise<void> {
  process.send!(figures);
  await once(process, 'message');
}

async function writeDuring(work: Promise<void>, laterWrites: number): Promise<Phase> {
  const start = performance.now();
  const delays = monitorEventLoopDelay();
  const figures = { longestWrite: 0, duration: 0 };
  delays.enable();
  void work.then(() => (figures.duration = performance.now() - start));
  for (let left = laterWrites; left > 0;) {
    const before = performance.now();
    await setTimeout(10);
    await node.run('pay', 1, { timeoutMs: 120_000 });
    figures.longestWrite = Math.max(figures.longestWrite, performance.now() - before);
    if (figures.duration > 0) left--;
  }
  delays.disable();
  return { ...figures, longestBlock: delays.max / 1e6 };
}

async function deploy(): Promise<void> {
  await node.close();
  node = await open(2);
}

/** The last old node completes the deploy by stopping, and cannot write meanwhile. */
async function completeDeploy(): Promise<Phase> {
  await deploy();
  return { longestBlock: 0, longestWrite: 0, duration: 0 };
}

const isLast = id === Object.keys(bootstrap).at(-1);
let node = await open(1);
for (let i = 0; i < rows; i += EVENTS_PER_BATCH) await node.run('pay', EVENTS_PER_BATCH, { timeoutMs: 120_000 });
await together();
if (!isLast) await deploy();
await node.run('pay', 1, { timeoutMs: 120_000 });
await together();
const activation = await (isLast ? completeDeploy() : writeDuring(node.waitForRelease(), 1));
const leader = await node.read(() => node.status().leader, { timeoutMs: 120_000 });
const rebuild = await writeDuring(node.waitForRebuilds(), LATER_WRITES);
const built = await node.read((db) => [...db.totals.scan()]);
if (built.length !== rows || built.some(({ cents, payments }) => cents !== 2 * payments || payments < 3))
  throw new Error('the totals are wrong');
if (node.status().leader !== leader)
  throw new Error(`the leader was replaced: ${JSON.stringify({ activation, rebuild })}`);
await together({ isLeader: leader === id, activation, rebuild } satisfies NodeFigures);
await node.close();
process.disconnect!();
