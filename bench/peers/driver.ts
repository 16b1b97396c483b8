import { pathToFileURL } from 'node:url';

import { waitForTurn } from '../harness/lockstep.js';
import { bytesInUse, collect, settle } from '../harness/measure.js';
import { SQLITE } from '../harness/peer-titles.js';
import { warmUp } from '../harness/warm-up.js';
import { betterSqlite3 } from './adapters/better-sqlite3.js';
import { memoir } from './adapters/memoir.js';
import type { Peer, PeerKind } from './peer.js';
import { readRows, type Row } from './rows.js';
import { RANGES, Run, type Gauge, type Measured, type Plan } from './workload.js';

/** The argument of the process, as JSON. */
export interface Order {
  readonly peer: string;
  readonly memoir: string;
  readonly rows: number;
  readonly cap: number;
  readonly only: readonly string[];
  readonly data: string;
  /** Whether to measure memory, too, for which the rows are loaded twice. */
  readonly memory: boolean;
  /** Whether `runInLockstep` has started the process. */
  readonly lockstep?: boolean;
}

const gauge: Gauge = { heap: bytesInUse, collect };

/** The rows that a pass of the warm-up loads, and the operations of each of its workloads. */
const WARM = 5000;

const idle: Gauge = { heap: () => 0, collect: () => {} };
const withoutMemory: Gauge = { heap: () => 0, collect };

/** Keeps the warm-up stores reachable: V8 discards compiled code when the last object of a class is collected. */
const warmedUp: Run[] = [];

/** Warms a peer up on small stores, and then measures it. */
async function drive(order: Order): Promise<Measured> {
  const kind = order.peer === SQLITE ? betterSqlite3 : memoir(order.memoir);
  const make = await kind.open();
  const writes = Math.min(Math.floor(order.rows / 10), order.cap);
  const all = await readRows(order.data, order.rows + 2 * writes);
  // A pass needs rows for the load and for two workloads that insert.
  const warm = Math.min(WARM, Math.floor(all.length / 3));
  const small = limited({ rows: warm, writes: warm, only: order.only, lookups: warm, ranges: warm }, kind);
  const turn = order.lockstep === true ? waitForTurn : () => {};
  // Alone, or its rates would depend on the other peers.
  turn('warm-up');
  await warmUp(async () => {
    // A full collection makes V8 discard some compiled code, so the first one must not come after the warm-up.
    collect();
    const run = new Run(make(), all.slice(0, 3 * warm), small, idle);
    warmedUp.push(run);
    return (await run.go()).ns;
  });
  turn('warm-up');
  const lookups = Math.min(200_000, 20 * order.rows);
  const plan: Plan = { rows: order.rows, writes, only: order.only, lookups, ranges: RANGES };
  const measures = order.memory && kind.offHeap !== true;
  // First, so that no other large store is freed meanwhile.
  const copies = measures ? await bytesOfCopies(make, all.slice(0, order.rows)) : 0;
  await settle();
  const used = { ...(measures ? gauge : withoutMemory), waitForTurn: turn };
  const { ns, checks, bytes } = await new Run(make(), all, limited(plan, kind), used).go();
  return { ns, checks, bytes: measures ? withoutRows(bytes, copies) : {} };
}

function limited(plan: Plan, { rangesMax }: PeerKind): Plan {
  return { ...plan, ranges: Math.min(plan.ranges, rangesMax ?? Infinity) };
}

function withoutRows(bytes: Measured['bytes'], copies: number): Measured['bytes'] {
  const { row } = bytes;
  return row === undefined ? bytes : { ...bytes, row: row - copies, copies };
}

/** Bytes per copied row: what is freed with the copies, once their store is gone. 0 if it makes no copies. */
async function bytesOfCopies(make: () => Peer, rows: readonly Row[]): Promise<number> {
  const copies = copiesOf(make(), rows);
  if (copies === undefined) return 0;
  await settle();
  const before = gauge.heap();
  copies.fill(undefined);
  return (before - gauge.heap()) / copies.length;
}

/** Returns the rows of a store, without keeping the store reachable. */
function copiesOf(peer: Peer, rows: readonly Row[]): (Row | undefined)[] | undefined {
  if (peer.copies === undefined) return undefined;
  peer.load(rows);
  const copies = [...peer.copies()];
  peer.close();
  return copies;
}

if (process.argv[2] !== undefined && import.meta.url === pathToFileURL(process.argv[1]!).href) {
  console.log(JSON.stringify(await drive(JSON.parse(process.argv[2]) as Order)));
  process.exit(0);
}
