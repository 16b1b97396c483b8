import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

import type { Order } from '../harness/launch.js';
import { waitForTurn } from '../harness/lockstep.js';
import { collect, type Measured } from '../harness/measure.js';
import { PASSES_MAX, warmUp } from '../harness/warm-up.js';
import type { Row } from '../peers/rows.js';
import { rowOf } from '../scale/rows.js';
import { readIndexes, tasksStore, watched } from '../scale/tasks.js';
import { compare, contentOf, expected, type Content } from './check.js';
import { kindOf } from './kinds.js';
import type { Fsync, Peer } from './peer.js';
import { BBOLT, filled, FOLDER } from './places.js';

interface DurableOrder extends Order {
  readonly part: 'commits' | 'fill' | 'open' | 'snapshot' | 'inserts' | 'reinserts';
  readonly peer: string;
  readonly fsync: Fsync;
  readonly writers: number;
  /** Duration of the commits. */
  readonly seconds: number;
  /** Rows inserted after the snapshot; 0 if there is no snapshot. */
  readonly suffix: number;
  /** Whether `runInLockstep` has started the process. */
  readonly lockstep?: boolean;
}

/** In lockstep, the commits are timed in this many parts. */
const SLICES = 5;
/** The rows of a warm-up without commits. */
const WARM = 10_000;
/** Keeps the warm-up stores reachable: V8 discards compiled code when the last object of a class is collected. */
const warmedUp: unknown[] = [];
/** Concurrent commits while a store is filled. */
const FILLING = 1000;

const folder = process.env[FOLDER]!;
/** The beginning of the names of this process's folders. */
const OWN = `run-${process.pid}-`;
const fresh = () => mkdtempSync(join(folder, OWN));
const rowsFrom = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => rowOf(from + i));

/**
 * Commits the rows from index `from` on, one by one in `writers` concurrent loops, until all are written or time is up.
 * Returns the index of the next row.
 */
async function commit(peer: Peer, rows: readonly Row[], writers: number, ms = Infinity, from = 0): Promise<number> {
  const end = performance.now() + ms;
  let next = from;
  const write = async () => {
    while (next < rows.length && performance.now() < end) await peer.commit(rows[next++]!);
  };
  await Promise.all(Array.from({ length: writers }, write));
  return next;
}

/** Commits until the rate is steady, for at most `seconds`. */
function warmCommits(peer: Peer, rows: readonly Row[], writers: number, seconds: number): Promise<void> {
  let next = 0;
  return warmUp(async () => {
    const share = rows.slice(next, next + Math.floor(rows.length / PASSES_MAX));
    const begin = performance.now();
    const done = await commit(peer, share, writers, (seconds * 1000) / PASSES_MAX);
    peer.finish?.();
    next += done;
    return { commit: (performance.now() - begin) / done };
  }, seconds);
}

/** Reopens a store and checks that it has the first `count` rows. */
async function verify(peer: string, dir: string, rows: number): Promise<void> {
  const again = await kindOf(peer).open(dir, 'always');
  compare(peer, await contentOf(again), expected(rows));
  await again.close();
}

async function commits({ peer, fsync, writers, seconds, rows, lockstep = false }: DurableOrder): Promise<Measured> {
  const kind = kindOf(peer);
  const all = rowsFrom(0, rows);
  const turn = lockstep ? waitForTurn : () => {};
  // Alone, or it would get too few commits done.
  turn('warm-up');
  // Twice, since V8 compiles some functions again when a program opens its second store.
  for (const sync of ['never', fsync] as const) {
    const warm = await kind.open(fresh(), sync);
    await warmCommits(warm, all, writers, seconds);
    await warm.close();
    warmedUp.push(warm);
  }
  turn('warm-up');
  const dir = fresh();
  const store = await kind.open(dir, fsync);
  collect();
  const slices = lockstep ? SLICES : 1;
  let [done, ms] = [0, 0];
  for (let slice = 0; slice < slices; slice++) {
    turn('commits');
    const begin = performance.now();
    done = await commit(store, all, writers, (seconds * 1000) / slices, done);
    store.finish?.();
    ms += performance.now() - begin;
    turn('commits');
  }
  await store.close();
  await verify(peer, dir, done);
  return { figures: { ns: (ms * 1e6) / done, commits: done } };
}

/** Creates the store for `open` and `snapshot`, with one row per transaction. All rounds use it. */
async function fill({ peer, rows, suffix }: DurableOrder): Promise<Measured> {
  const dir = filled(folder, peer, suffix);
  mkdirSync(dir);
  const store = await kindOf(peer).open(dir, 'never');
  await commit(store, rowsFrom(0, rows - suffix), FILLING);
  if (suffix > 0) {
    await store.saveSnapshot!();
    await commit(store, rowsFrom(rows - suffix, rows), FILLING);
  }
  await store.close();
  return { figures: { bytes: bytesIn(dir) / rows } };
}

/** Times opening a store and reading every row. Peers that load lazily do most of the work when rows are read. */
async function open({ peer, rows, suffix }: DurableOrder): Promise<Measured> {
  const dir = filled(folder, peer, suffix);
  const kind = kindOf(peer);
  const begin = performance.now();
  const store = await kind.open(dir, 'always');
  store.finish?.();
  const opened = performance.now() - begin;
  let hash = 0;
  await store.scan(({ priority }) => (hash = (Math.imul(hash, 31) + priority) | 0));
  const ms = performance.now() - begin;
  compare(peer, await contentOf(store), expected(rows));
  await store.close();
  return { figures: { ms, open: opened } };
}

/** Times a copy of the open store, or its snapshot. */
async function snapshot({ peer, rows }: DurableOrder): Promise<Measured> {
  const [dir, copy] = [fresh(), fresh()];
  cpSync(filled(folder, peer, 0), dir, { recursive: true });
  const store = await kindOf(peer).open(dir, 'always');
  const [before, begin] = [bytesIn(dir), performance.now()];
  await (store.backup?.(copy) ?? store.saveSnapshot!());
  const ms = performance.now() - begin;
  const bytes = store.backup === undefined ? bytesIn(dir) - before : bytesIn(copy);
  await store.close();
  await verify(peer, store.backup === undefined ? dir : copy, rows);
  return { figures: { ms, bytes: bytes / rows } };
}

/** Inserts the same rows into a store in memory, one per transaction, as the baseline for recovery. */
function inserts({ rows }: DurableOrder): Measured {
  const warm = tasksStore();
  for (const row of rowsFrom(0, Math.min(WARM, rows))) warm.transact((tx) => tx.tasks.insert(row));
  warmedUp.push(warm);
  const all = rowsFrom(0, rows);
  const store = tasksStore();
  const check = watched(store);
  collect();
  const begin = performance.now();
  for (const row of all) store.transact((tx) => tx.tasks.insert(row));
  readIndexes(store);
  const ms = performance.now() - begin;
  check();
  return { figures: { ms } };
}

/** Inserts them into a store on a new log, without syncs and with many concurrent transactions. */
async function reinserts({ peer, rows }: DurableOrder): Promise<Measured> {
  const all = rowsFrom(0, rows);
  const store = await kindOf(peer).open(fresh(), 'never');
  collect();
  const begin = performance.now();
  await commit(store, all, FILLING);
  store.finish?.();
  const ms = performance.now() - begin;
  await store.close();
  return { figures: { ms } };
}

/** Runs the same parts in the Go program. */
function bbolt({ part, fsync, writers, seconds, rows, suffix }: DurableOrder): Measured {
  const store = filled(folder, 'bbolt', suffix);
  if (part === 'fill') mkdirSync(store);
  const dir = part === 'commits' ? fresh() : store;
  const options = {
    fill: { fsync: 'never', writers: FILLING, seconds: 3600 },
    commits: { fsync, writers, seconds },
    snapshot: { copy: fresh() },
    open: {},
    inserts: {},
    reinserts: {},
  };
  const args = Object.entries({ part, dir, rows, ...options[part] }).map(([name, value]) => `-${name}=${value}`);
  const { status, stdout } = spawnSync(BBOLT, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
  if (status !== 0) throw new Error(`the bbolt program exited with ${status}`);
  const { figures, ...content } = JSON.parse(stdout) as Measured & Content;
  compare('bbolt', content, expected(figures['commits'] ?? rows));
  return { figures };
}

function bytesIn(dir: string): number {
  const files = readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => statSync(join(dir, name)));
  return files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0);
}

const PARTS = { commits, fill, open, snapshot, inserts, reinserts };
const order = JSON.parse(process.argv[2]!) as DurableOrder;
console.log(JSON.stringify(await (order.peer === 'bbolt' ? bbolt(order) : PARTS[order.part](order))));
for (const name of readdirSync(folder)) {
  if (name.startsWith(OWN)) rmSync(join(folder, name), { recursive: true });
}
process.exit(0);
