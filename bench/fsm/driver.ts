import type { Order } from '../harness/launch.js';
import { collect } from '../harness/measure.js';
import { warmUp } from '../harness/warm-up.js';
import { rowOf } from '../tasks/rows.js';
import { readIndexes, watched } from '../tasks/store.js';
import { machine, moveOf, type Machine } from './machine.js';

/** Entries encoded at a time. Encoding is not timed. */
const CHUNK = 10_000;
/** Entries of each command in a pass of the warm-up. */
const WARM = 5000;
/** Keeps the warm-up machines reachable: V8 discards compiled code when the last object of a class is collected. */
const warmedUp: unknown[] = [];

const order = JSON.parse(process.argv[2]!) as Order & { readonly group?: number };
const { group = 1 } = order;

/** Applies entries in calls of `group` entries, and returns the nanoseconds for each entry. */
function apply(fsm: Machine, count: number, dataOf: (i: number) => Uint8Array): number {
  const first = fsm.appliedIndex + 1;
  const entryOf = (i: number) => ({ index: first + i, term: 1, data: dataOf(i) });
  let ms = 0;
  for (let from = 0; from < count; from += CHUNK) {
    const entries = Array.from({ length: Math.min(CHUNK, count - from) }, (_, i) => entryOf(from + i));
    const begin = performance.now();
    if (group === 1) for (const entry of entries) fsm.apply(entry);
    else for (let i = 0; i < entries.length; i += group) fsm.applyBatch(entries.slice(i, i + group));
    if (from + CHUNK >= count) readIndexes(fsm.store);
    ms += performance.now() - begin;
  }
  return (ms * 1e6) / count;
}

/** Creates and changes rows in a new machine. */
function pass(rows: number) {
  const fsm = machine();
  warmedUp.push(fsm);
  const checkNotified = watched(fsm.store);
  // Also in the warm-up, since the first full collection makes V8 discard some compiled code.
  collect();
  const create = apply(fsm, rows, (i) => fsm.encode('create', rowOf(i), { at: i }));
  const move = apply(fsm, rows, (i) => fsm.encode('move', moveOf(i, rows), { at: rows + i }));
  checkNotified();
  const checksum = fsm.store.read((db) => [...db.tasks.scan()].reduce((sum, { priority }) => sum + priority, 0));
  return { times: { create, move }, checksum };
}

await warmUp(() => Promise.resolve(pass(Math.min(WARM, order.rows)).times));
const measured = pass(order.rows);
console.log(JSON.stringify({ figures: { ...measured.times, checksum: measured.checksum } }));
process.exit(0);
