import { spawnSync } from 'node:child_process';
import { setImmediate } from 'node:timers/promises';

import { avro } from 'memoir/avro';
import type { Answer, Entry } from 'memoir/fsm';

import type { Order } from '../harness/launch.js';
import { collect, type Measured } from '../harness/measure.js';
import { quiet, Turns } from '../harness/turns.js';
import { warmUp } from '../harness/warm-up.js';
import { rowOf } from '../scale/rows.js';
import { readIndexes, watched } from '../scale/tasks.js';
import { nodeWithFolder, type WithFolder } from './folder.js';
import { machine, moveOf, type Machine, type MachineOptions } from './machine.js';
import { GO_FSM } from './places.js';
import { inRaft } from './raft.js';

interface FsmOrder extends Order {
  readonly part: 'apply' | 'snapshot' | 'raft';
  /** One of `MACHINES`, 'memoir, folder', 'memoir, node', or go-memdb. */
  readonly peer: string;
  /** Entries per group. */
  readonly group: number;
}

const MACHINES: Readonly<Record<string, MachineOptions>> = {
  memoir: {},
  'memoir, default mode': { mode: 'development' },
  'memoir, Avro': { codec: avro },
  'memoir, unhashed': { stateHash: false },
};

/** Entries encoded at a time. Encoding is not timed. */
const CHUNK = 10_000;
/** Entries of each command in a pass of the warm-up. */
const WARM = 5000;
/** Entries after which a machine with a folder gets a turn of the event loop, to write, index and take snapshots. */
const TURN = 256;
/** Keeps the warm-up machines reachable: V8 discards compiled code when the last object of a class is collected. */
const warmedUp: unknown[] = [];

/** A machine, and counts of the results of its entries. */
class Bench {
  readonly fsm: Machine;
  rejected = 0;
  readonly #flush: (() => Promise<void>) | undefined;
  readonly #node: WithFolder['node'] | undefined;
  #index: number;

  constructor({ fsm, flush, node }: Partial<WithFolder> & { readonly fsm: Machine }) {
    this.fsm = fsm;
    this.#flush = flush;
    this.#node = node;
    this.#index = fsm.appliedIndex;
  }

  entries(from: number, to: number, dataOf: (i: number) => Uint8Array): Entry[] {
    return Array.from({ length: to - from }, (_, i) => ({ index: ++this.#index, term: 1, data: dataOf(from + i) }));
  }

  /** Nanoseconds per entry. */
  async run(count: number, group: number, dataOf: (i: number) => Uint8Array): Promise<number> {
    const wrap = this.#node?.wrap ?? ((data: Uint8Array) => data);
    let ms = 0;
    for (let from = 0; from < count; from += CHUNK) {
      const entries = this.entries(from, Math.min(from + CHUNK, count), (i) => wrap(dataOf(i)));
      const begin = performance.now();
      for (let at = 0; at < entries.length; at += group) {
        if (this.#node !== undefined) await this.#node.apply(entries.slice(at, at + group));
        else if (group === 1) this.note(this.fsm.apply(entries[at]!));
        else for (const answer of this.fsm.applyBatch(entries.slice(at, at + group))) this.note(answer);
        if (this.#flush !== undefined && at % TURN === 0) await setImmediate();
      }
      if (from + CHUNK >= count) {
        readIndexes(this.fsm.store);
        if (this.#flush !== undefined) await this.#flush();
      }
      ms += performance.now() - begin;
    }
    return (ms * 1e6) / count;
  }

  note({ status }: Answer<unknown>): void {
    if (status === 'rejected') this.rejected++;
  }

  creating = (i: number): Uint8Array => this.fsm.encode('create', rowOf(i), { at: i });

  moving(rows: number): (i: number) => Uint8Array {
    return (i) => this.fsm.encode('move', moveOf(i, rows), { at: rows + i });
  }

  checks(): Record<string, number> {
    return this.fsm.store.read((db) => {
      let sum = 0;
      for (const { priority } of db.tasks.scan()) sum += priority;
      return { rows: db.tasks.size, sum, rejected: this.rejected };
    });
  }
}

async function benchOf(peer: string): Promise<Bench> {
  if (peer in MACHINES) return new Bench({ fsm: machine(MACHINES[peer]) });
  const { node, ...withFolder } = await nodeWithFolder();
  return new Bench(peer === 'memoir, node' ? { ...withFolder, node } : withFolder);
}

function warmMachines(peer: string, group: number, rows: number): Promise<void> {
  const count = Math.min(WARM, rows);
  return warmUp(async () => {
    // A full collection makes V8 discard some compiled code, so the first one must not come after the warm-up.
    collect();
    const warm = await benchOf(peer);
    warmedUp.push(warm);
    const wereTold = watched(warm.fsm.store);
    const create = await warm.run(count, group, warm.creating);
    const move = await warm.run(count, group, warm.moving(count));
    wereTold();
    return { create, move };
  });
}

async function apply({ peer, rows, group }: FsmOrder): Promise<Checked> {
  await warmMachines(peer, group, rows);
  const bench = await benchOf(peer);
  const wereTold = watched(bench.fsm.store);
  collect();
  const create = await bench.run(rows, group, bench.creating);
  const move = await bench.run(rows, group, bench.moving(rows));
  wereTold();
  return { figures: { create, move }, checks: bench.checks() };
}

/** Captures the state, writes it to memory while one entry is applied per turn of the event loop, and restores it. */
async function snapshot({ peer, rows }: FsmOrder): Promise<Checked> {
  await warmMachines(peer, 64, rows);
  const bench = await benchOf(peer);
  const wereTold = watched(bench.fsm.store);
  await bench.run(rows, 64, bench.creating);
  const moves = bench.entries(0, CHUNK, bench.moving(rows));
  collect();
  await quiet();
  const before = bench.checks();
  let begin = performance.now();
  const taken = bench.fsm.snapshot();
  const call = performance.now() - begin;
  const turns = new Turns();
  let applied = 0;
  const applying = turns.run(() => {
    if (applied < moves.length) bench.note(bench.fsm.apply(moves[applied++]!));
  });
  begin = performance.now();
  const pieces: Uint8Array[] = [];
  for await (const piece of taken.persist()) pieces.push(piece);
  const persist = performance.now() - begin;
  taken.release();
  turns.stop();
  await applying;
  wereTold();
  const bytes = Buffer.concat(pieces);
  const slices = await turns.slices();
  const restored = await benchOf(peer);
  collect();
  begin = performance.now();
  await restored.fsm.restore(bytes);
  readIndexes(restored.fsm.store);
  const restore = performance.now() - begin;
  const { rows: count, sum } = restored.checks();
  if (count !== before['rows'] || sum !== before['sum'])
    throw new Error('the restored machine has other rows than the original');
  const figures = { call, persist, restore, applied, bytes: bytes.length / rows, ...slices };
  return { figures, checks: restored.checks() };
}

/** Moves proposed one after the other, as in `go/raft.go`. */
const ALONE = 1000;

/** Runs Raft in another process, which applies entries to this machine, takes a snapshot meanwhile, and restores it. */
async function raft({ peer, rows }: FsmOrder): Promise<Checked> {
  await warmMachines(peer, 64, rows);
  const bench = await benchOf(peer);
  const wereTold = watched(bench.fsm.store);
  const datasOf = (from: number, to: number, dataOf: (i: number) => Uint8Array) =>
    bench.entries(from, to, dataOf).map(({ data }) => data);
  const move = bench.moving(rows);
  const create = datasOf(0, rows, bench.creating);
  const proposals = { create, move: datasOf(0, rows, move), alone: datasOf(rows, rows + ALONE, move) };
  collect();
  const driven = {
    apply: (entries: readonly Entry[]) => Promise.resolve(void bench.fsm.applyBatch(entries)),
    snapshot: () => Promise.resolve(bench.fsm.snapshot()),
    restore: async (source: Uint8Array | AsyncIterable<Uint8Array>) => {
      wereTold();
      await bench.fsm.restore(source);
      readIndexes(bench.fsm.store);
    },
  };
  return { figures: await inRaft(driven, proposals), checks: bench.checks() };
}

/** The measurements, and the values that must be equal for all machines. */
interface Checked extends Measured {
  readonly checks: Readonly<Record<string, number>>;
}

/** Runs the same part in the Go program. */
function inGo({ part, rows, group }: FsmOrder): Checked {
  const args = [`-part=${part}`, `-rows=${rows}`, `-group=${group}`];
  const { status, stdout } = spawnSync(GO_FSM, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
  if (status !== 0) throw new Error(`the Go program exited with ${status}`);
  return JSON.parse(stdout) as Checked;
}

const order = JSON.parse(process.argv[2]!) as FsmOrder;
const PARTS = { apply, snapshot, raft };
const { figures, checks } = await (order.peer === 'go-memdb' ? inGo(order) : PARTS[order.part](order));
// The state is reported with the measurements, because the report rejects rounds in which machines differ.
const found = Object.fromEntries(Object.entries(checks).map(([name, value]) => [`check.${name}`, value]));
console.log(JSON.stringify({ figures: { ...figures, ...found } }));
process.exit(0);
