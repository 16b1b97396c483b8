// Loads one database, runs the workload on it, and prints the figures as JSON.
import { createHash } from 'node:crypto';
import { readdirSync, rmSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';

import { freshFolder } from '../durable/folder.js';
import type { Order } from '../harness/launch.js';
import { collect } from '../harness/measure.js';
import { openMemoir } from './memoir.js';
import { FULL, population, SMOKE } from './population.js';
import { openSqlite } from './sqlite.js';
import { columnsOf, NAMES } from './tables.js';
import { isRead, requests } from './workload.js';

interface TpccOrder extends Order {
  readonly peer: 'memoir' | 'sqlite';
  /** For each phase, the number of transactions in flight. */
  readonly phases: readonly number[];
  readonly smoke: boolean;
  /** Whether to check the final tables, which takes long. */
  readonly checksTables?: boolean;
}

const order = JSON.parse(process.argv[2]!) as TpccOrder;
const { part, peer, phases, smoke, checksTables = false, rows: transactions } = order;
const scale = smoke ? SMOKE : FULL;
const dir = part === 'folder' ? freshFolder() : undefined;
const db = peer === 'sqlite' ? openSqlite(dir) : await openMemoir(dir);
const nextRequest = requests(scale);
let answers = 0;

const storedBytes = () => (dir === undefined ? 0 : db.storedBytes());
const snapshots = () => (dir === undefined ? [] : readdirSync(dir).filter((name) => /^snapshot-\d+\.avro$/.test(name)));

async function runPhase(count: number, inFlight: number): Promise<Record<string, number>> {
  const oldSnapshots = snapshots();
  const latencies: number[] = [];
  let left = count;
  const client = async (): Promise<void> => {
    while (left-- > 0) {
      const sent = performance.now();
      // As in a server, each request arrives through the event loop. That wait counts as latency.
      await setImmediate();
      const request = nextRequest();
      const answer = await db.run(request, inFlight);
      latencies.push(performance.now() - sent);
      // Only SQLite's reads see the writes that wait for their commit.
      if (inFlight === 1 || !isRead(request)) answers += answer;
    }
  };
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  const start = performance.now();
  await Promise.all(Array.from({ length: inFlight }, client));
  const seconds = (performance.now() - start) / 1000;
  delays.disable();
  return {
    [`rate${inFlight}`]: count / seconds,
    [`latency${inFlight}`]: latencies.sort((a, b) => a - b)[Math.floor(count * 0.99)]!,
    [`stall${inFlight}`]: delays.max / 1e6,
    [`snapshots${inFlight}`]: snapshots().filter((name) => !oldSnapshots.includes(name)).length,
  };
}

/** 48 bits of a hash of all rows, since figures are numbers. */
function hashOfTables(): number {
  const hash = createHash('sha256');
  for (const name of NAMES) for (const row of db.rows(name)) hash.update(JSON.stringify(columnsOf(row)));
  return hash.digest().readUIntBE(0, 6);
}

try {
  await db.load(population(scale));
  await runPhase(Math.ceil(transactions / 10), phases.at(-1)!); // warm-up
  const bytesBefore = storedBytes();
  const timings = {};
  for (const inFlight of phases) Object.assign(timings, await runPhase(transactions, inFlight));
  const bytes = (storedBytes() - bytesBefore) / (transactions * phases.length);
  collect();
  const { heapUsed, rss } = process.memoryUsage();
  if (checksTables) db.checkConsistency?.(scale);
  const checksums = { answers, ...(checksTables && { tables: hashOfTables() }) };
  console.log(JSON.stringify({ figures: { ...timings, bytes, heapUsed, rss, ...checksums } }));
} finally {
  await db.close();
  if (dir !== undefined) rmSync(dir, { recursive: true });
}
