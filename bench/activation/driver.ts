// A node that answers the requests of main.ts, until its parent disconnects.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

export type Change = 'commands' | 'new field' | 'migrate step' | 'new index';

export interface Measured {
  readonly isLeader: boolean;
  readonly longestMs: number;
}

export interface NodeOrder {
  readonly id: string;
  readonly dir: string;
  readonly binary: string;
  readonly bootstrap: Readonly<Record<string, string>>;
  readonly rows: number;
  /** What each release after the first has changed. */
  readonly changes: readonly Change[];
}

const ROWS_PER_COMMAND = 1000;
/** The writer also runs for this long before and after the activation, so that background snapshots count, in ms. */
const MARGIN_MS = 4000;
/** Between two writes, in ms. The nodes share their cores, so a busy writer would delay those that still convert. */
const PAUSE_MS = 20;

const { id, dir, binary, bootstrap, rows, changes } = JSON.parse(process.argv[2]!) as NodeOrder;
const release = changes.length + 1;
const FIELDS = { id: t.number, owner: t.string, title: t.string };
const Job = t.strict(FIELDS);

function define(made: readonly Change[]) {
  const hasField = made.includes('new field');
  const Row = hasField ? (t.strict({ ...FIELDS, hours: t.number }) as unknown as typeof Job) : Job;
  const fields: object = hasField ? { hours: { default: 1 } } : {};
  const indexes: Record<string, readonly ['owner' | 'title']> = { byOwner: ['owner'] };
  if (made.includes('new index')) indexes['byTitle'] = ['title'];
  const tables = { jobs: table(Row, { primaryKey: 'id', fields, indexes }) };
  const put = commandOn(tables)(t.tuple([t.number, t.number]), (tx, [from, to]) => {
    for (let n = from; n < to; n++)
      tx.jobs.put({ id: n, owner: `user ${n % 1000}`, title: `job ${n} at ${tx.at}`, ...(hasField && { hours: 1 }) });
  });
  const step = (job: t.TypeOf<typeof Job>) => ({ ...job, title: job.title.toUpperCase() });
  return { tables, commands: { put }, ...(made.includes('migrate step') && { migrate: { jobs: { 2: step } } }) };
}

const previous = { ...define(changes.slice(0, -1)), release: release - 1 };
const node = await openNode({
  ...(changes.at(-1) === 'commands' ? previous : define(changes)),
  ...(release > 1 && { previous }),
  release,
  activation: 'manual',
  mode: 'production',
  log: fileLog({ dir: join(dir, 'state') }),
  consensus: hashicorpRaft({ id, dir: join(dir, 'raft'), address: bootstrap[id]!, bootstrap, binary, onLog() {} }),
});
const patient = { timeoutMs: 300_000 };

async function fill(): Promise<void> {
  for (let n = 0; n < rows; n += ROWS_PER_COMMAND) await node.run('put', [n, n + ROWS_PER_COMMAND], patient);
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
    await sleep(PAUSE_MS);
  }
  await done;
  return longest;
}

async function measure(): Promise<Measured> {
  const isLeader = node.status().leader === id;
  if (release === 1) {
    if (isLeader) await fill();
    return { isLeader, longestMs: 0 };
  }
  await longestWrite(sleep(MARGIN_MS));
  const activated = isLeader ? node.activate(patient) : node.waitForRelease();
  return { isLeader, longestMs: await longestWrite(activated.then(() => sleep(MARGIN_MS))) };
}

process.on('message', () => void measure().then((result) => process.send!(result)));
process.on('disconnect', () => void node.close());
process.send!(await node.read((db) => db.jobs.size, patient));
