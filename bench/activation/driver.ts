// A node that answers the requests of main.ts, until its parent disconnects.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

export interface NodeOrder {
  readonly id: string;
  readonly dir: string;
  readonly binary: string;
  readonly bootstrap: Readonly<Record<string, string>>;
  readonly rows: number;
  readonly release: number;
  /** Whether the release has the table objects of the previous one, or copies. */
  readonly sharesTables: boolean;
}

const ROWS_PER_COMMAND = 1000;
/** The writer also runs for this long before and after the activation, so that background snapshots count, in ms. */
const MARGIN_MS = 4000;

const { id, dir, binary, bootstrap, rows, release, sharesTables } = JSON.parse(process.argv[2]!) as NodeOrder;
const Job = t.strict({ id: t.number, owner: t.string, title: t.string });

function define() {
  const tables = { jobs: table(Job, { primaryKey: 'id', indexes: { byOwner: ['owner'] } }) };
  const put = commandOn(tables)(t.tuple([t.number, t.number]), (tx, [from, to]) => {
    for (let n = from; n < to; n++) tx.jobs.put({ id: n, owner: `user ${n % 1000}`, title: `job ${n} at ${tx.at}` });
  });
  return { tables, commands: { put } };
}

const previous = { ...define(), release: release - 1 };
const node = await openNode({
  ...(sharesTables ? previous : define()),
  ...(release > 1 && { previous }),
  release,
  activation: 'manual',
  mode: 'production',
  log: fileLog({ dir: join(dir, 'state') }),
  consensus: hashicorpRaft({ id, dir: join(dir, 'raft'), address: bootstrap[id]!, bootstrap, binary, onLog() {} }),
});
const patient = { timeoutMs: 300_000 };

async function fill(): Promise<number> {
  for (let n = 0; n < rows; n += ROWS_PER_COMMAND) await node.run('put', [n, n + ROWS_PER_COMMAND], patient);
  return rows;
}

/** The longest latency of one writer while some work runs, in ms. */
async function longestWrite(work: Promise<unknown>): Promise<number> {
  const progress = { isDone: false };
  const done = work.finally(() => (progress.isDone = true));
  let longest = 0;
  while (!progress.isDone) {
    const start = performance.now();
    await node.run('put', [0, 1], patient);
    longest = Math.max(longest, performance.now() - start);
  }
  await done;
  return longest;
}

async function activate(): Promise<number> {
  await longestWrite(sleep(MARGIN_MS));
  return longestWrite(node.activate(patient).then(() => sleep(MARGIN_MS)));
}

process.on('message', () => void (release === 1 ? fill() : activate()).then((result) => process.send!(result)));
process.on('disconnect', () => void node.close());
process.send!(await node.read((db) => db.jobs.size, patient));
