// One process of the soak. It prints its figures as a line of JSON, and ends when stdin does.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { MemoirError } from 'memoir';

import { openHost, type Place } from './hosts.js';
import { Workload } from './workload.js';

export interface SoakOrder extends Place {
  /** In MiB. */
  readonly heap: number;
  /** The rounds in each of the ten periods. */
  readonly rounds: number;
  /** Only one node of a cluster runs the workload. */
  readonly isWriter: boolean;
}

/** In MiB: the heap after a collection at the end of a period, and the highest RSS within it. */
interface Period {
  readonly heap: number;
  readonly rss: number;
}

export interface SoakResult {
  readonly periods: readonly Period[];
  readonly reads: Workload['reads'];
  readonly warnings: readonly string[];
}

const MIB = 2 ** 20;
const PERIODS = 10;

const order = JSON.parse(process.argv[2]!) as SoakOrder;
const warnings = new Set<string>();
const host = await openHost(order, (error) => {
  if (error instanceof MemoirError && error.isWarning === true) warnings.add(error.reason!);
  console.error(String(error));
});
const { store } = host;
const workload = new Workload(host, (order.heap / 2) * MIB);

let rss = 0;
setInterval(() => (rss = Math.max(rss, process.memoryUsage.rss())), 50).unref();

let round = 0;
let savedRevision = 0;
store.live((db) => db.counters.get('round')?.value ?? 0).subscribe((value) => (round = value));
const named = order.kind === 'memory' ? {} : { name: 'search' };
store.changes({ ...named, initial: true, tables: ['docs'] }).subscribe((message) => {
  savedRevision = message.changes.at(-1)?.after?.revision ?? savedRevision;
  setImmediate(() => message.ack());
});

/** The snapshot, the erasure and the reads of the draft run while the writes go on. */
async function write(period: number): Promise<void> {
  const background = period === 2 ? host.erase(1) : host.snapshot();
  const reading = workload.readDraft();
  for (let i = 1; i <= order.rounds; i++) await workload.round((period - 1) * order.rounds + i);
  await Promise.all([background, reading]);
}

if (order.isWriter) await workload.load();
const periods: Period[] = [];
for (let period = 1; period <= PERIODS; period++) {
  if (order.isWriter) await write(period);
  const hasArrived = (): boolean => Math.min(round, savedRevision) >= period * order.rounds;
  while (!hasArrived()) await sleep(10);
  gc!();
  periods.push({ heap: Math.round(process.memoryUsage().heapUsed / MIB), rss: Math.round(rss / MIB) });
  rss = 0;
}
assert.equal(
  store.read((db) => db.users.size + db.jobs.size),
  0,
);
console.log(JSON.stringify({ periods, reads: workload.reads, warnings: [...warnings] } satisfies SoakResult));
await once(process.stdin.resume(), 'end');
await host.close();
